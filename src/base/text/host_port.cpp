#include <arpa/inet.h>

#include "raftkit/config_url.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

constexpr auto kNone = std::string_view::npos;

Error not_host_port(std::string_view text) {
  return {Errc::invalid_argument,
          quoted(text) + " does not have the form host:port ([host]:port for IPv6)"};
}

}  // namespace

Result<HostPort> split_host_port(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == kNone) return not_host_port(text);
  std::string_view host = text.substr(0, colon);
  const std::string_view port = text.substr(colon + 1);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) return not_host_port(text);
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != kNone) {
    return not_host_port(text);
  }
  const bool has_brackets_left = host.find_first_of("[]") != kNone;
  if (has_brackets_left || port.find_first_of("[]") != kNone) return not_host_port(text);
  return HostPort{std::string(host), std::string(port)};
}

std::string join_host_port(const HostPort& address) {
  const bool needs_brackets = address.host.contains(':');
  return (needs_brackets ? "[" + address.host + "]" : address.host) + ":" + address.port;
}

std::optional<IpAddress> parse_ip_address(std::string_view host) {
  if (host.contains('\0')) return std::nullopt;  // inet_pton() would stop there.
  const std::string text(host);
  IpAddress address = kAnyIpv4Address;
  const bool is_address = ::inet_pton(AF_INET, text.c_str(), &address[kIpv4Offset]) == 1 ||
                          ::inet_pton(AF_INET6, text.c_str(), address.data()) == 1;
  return is_address ? std::optional(address) : std::nullopt;
}

bool is_ip_literal(std::string_view host) {
  return parse_ip_address(host).has_value();
}

}  // namespace raftkit::config
