#include <algorithm>
#include <utility>  // Boost 1.74 needs it before Asio

#include "raftkit/program.hpp"

#include "assembly/listen_probe.hpp"
#include "transport/asio.hpp"

namespace raftkit {

namespace {

using boost::asio::ip::tcp;

// The system's words, but where they do not say what to do.
std::string reason(const error_code& failed) {
  namespace errc = boost::system::errc;
  if (failed == errc::address_in_use)
    return "address already in use: another process listens there, or a connection uses that port "
           "('ss -tanp' shows which)";
  if (failed == errc::address_not_available)
    return "this host does not have that address: use one of its own, or 0.0.0.0 for all";
  if (failed == errc::invalid_argument)
    return "cannot listen on a link-local address: use another address, or [::] for all";
  if (failed == errc::address_family_not_supported)
    return "this host has no IPv6: use an IPv4 address";
  if (failed == errc::permission_denied)
    return "this process may not use that port: choose one above 1023, or run it with "
           "CAP_NET_BIND_SERVICE";
  return failed.message();
}

}  // namespace

Result<tcp::acceptor> listen(const boost::asio::any_io_executor& executor,
                             const config::Url& url,
                             std::string_view option) try {
  const auto port = url.port_number();
  if (!port) return port.error();
  error_code failed;
  const auto address =
      boost::asio::ip::make_address(url.host() == "localhost" ? "127.0.0.1" : url.host(), failed);
  tcp::acceptor acceptor(executor);
  if (!failed) failed = transport::open_listener(acceptor, {address, *port});
  if (!failed) return acceptor;
  const std::string place = option.empty() ? "" : "--" + std::string(option) + ": ";
  return Error(Errc::address_unavailable, place + url.text() + ": " + reason(failed));
} catch (const boost::system::system_error& thrown) {  // The first socket makes Asio open others.
  return Error(Errc::io_error, url.text() + ": " + thrown.what());
}

std::string note_on_host(const config::MemberOptions& options) {
  const auto members = config::parse_initial_cluster(options.initial_cluster);
  if (!members) return {};
  std::vector<std::string> here;
  for (const auto& [name, urls] : *members) {
    if (std::any_of(urls.begin(), urls.end(), [](const config::Url& url) {
          return assembly::is_own_address(url.host());
        }))
      here.push_back(name);
  }
  if (here.size() != 1 || here.front() == options.name) return {};
  return ". According to --initial-cluster, this host belongs to member " + here.front() +
         ", not to " + options.name + ": correct --name, --data-dir and all URLs";
}

}  // namespace raftkit
