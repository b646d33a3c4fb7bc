// Detects listen URLs that conflict because they need the same address and port.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config_member.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

std::optional<IpAddress> address_of(const Url& url) {
  return parse_ip_address(url.host() == "localhost" ? "127.0.0.1" : url.host());
}

bool includes(const IpAddress& address, const IpAddress& other) {
  const bool is_other_ipv4 =
      std::equal(other.begin(), other.begin() + kIpv4Offset, kAnyIpv4Address.begin());
  return address == other || address == IpAddress{} ||
         (address == kAnyIpv4Address && is_other_ipv4);
}

bool are_exclusive(const Url& left, const Url& right) {
  if (left.is_unix() || right.is_unix()) return left.socket_path() == right.socket_path();
  const auto port = left.port_number();
  const auto other = right.port_number();
  if (!port || !other || *port != *other || *port == 0) return false;
  const auto address = address_of(left);
  const auto second = address_of(right);
  if (!address || !second) return left.host() == right.host();
  return includes(*address, *second) || includes(*second, *address);
}

}  // namespace

Result<void> check_listeners(std::span<const ListenOption> options) {
  struct Listener {
    std::string_view option;
    const Url* url;
  };
  std::vector<Listener> before;
  for (const ListenOption& option : options) {
    for (const Url& url : option.urls) {
      const auto twin = std::find_if(before.begin(), before.end(), [&](const Listener& listener) {
        const Url& other = *listener.url;
        const bool is_shared = option.shares_ports && listener.option == option.name &&
                               other.is_encrypted() != url.is_encrypted() &&
                               other.host_port() == url.host_port();
        return !is_shared && are_exclusive(other, url);
      });
      if (twin != before.end())
        return Error(Errc::invalid_option,
                     "--" + std::string(option.name) + "=" + url.text() +
                         ": this address is already used by --" + std::string(twin->option) + "=" +
                         twin->url->text() +
                         (twin->option == option.name ? ": remove one of the two URLs"
                                                      : ": choose another address or port"));
      before.push_back({option.name, &url});
    }
  }
  return {};
}

}  // namespace raftkit::config
