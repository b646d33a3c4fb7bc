#include "assembly/peer_port.hpp"

#include <algorithm>

#include "raftkit/launch.hpp"
#include "raftkit/stream.hpp"

#include "assembly/data_directory.hpp"
#include "assembly/listen_probe.hpp"

namespace raftkit::assembly {

Result<void> check_peer_port(const config::MemberOptions& options) {
  if (const auto free = probe_listen_urls(config::texts(options.listen_peer_urls)); !free) {
    return Error(free.error().code(),
                 "--listen-peer-urls: " + free.error().message() + note_on_host(options));
  }
  if (const auto readable = Tls::open(options.peer_tls.options, null_log_sink()); !readable)
    return in_context("peer TLS", readable.error());
  return {};
}

Result<TlsOptions> prepare_peer_tls(const config::MemberOptions& options) {
  const TlsOptions& given = options.peer_tls.options;
  if (!options.peer_tls.auto_tls || !given.cert_file.empty()) return given;
  auto made = with_own_certificate(given,
                                   options.data_dir + "/fixtures/peer",
                                   config::hosts(options.listen_peer_urls),
                                   options.self_signed_cert_validity);
  if (!made) return in_context("--peer-auto-tls", made.error());
  return made;
}

}  // namespace raftkit::assembly

namespace raftkit {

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
