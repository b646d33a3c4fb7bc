// Detects listen URLs that conflict because they need the same address and port.
#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config_member.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

// An IP address as 16-bit groups, because one IPv6 address has many spellings. An IPv4 address is
// stored as an IPv4-mapped IPv6 address.
using Address = std::array<std::uint16_t, 8>;

constexpr Address kAny{};
constexpr Address kAnyOfIpv4 = {0, 0, 0, 0, 0, 0xffff, 0, 0};

std::uint16_t number(std::string_view digits, int base) {
  std::uint16_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value, base);
  return value;
}

std::vector<std::uint16_t> groups_in(std::string_view text) {
  std::vector<std::uint16_t> groups;
  if (text.empty()) return groups;
  for (const std::string_view part : split(text, ':')) {
    if (part.find('.') == std::string_view::npos) {
      groups.push_back(number(part, 16));
      continue;
    }
    const auto bytes = split(part, '.');
    for (const std::size_t at : {0U, 2U})
      groups.push_back(
          static_cast<std::uint16_t>(number(bytes[at], 10) << 8U | number(bytes[at + 1], 10)));
  }
  return groups;
}

std::optional<Address> address_of(const Url& url) {
  std::string host = url.host() == "localhost" ? "127.0.0.1" : url.host();
  if (!is_ip_literal(host)) return std::nullopt;
  if (host.find(':') == std::string::npos) host.insert(0, "::ffff:");
  const std::size_t gap = std::min(host.find("::"), host.size());
  const auto first = groups_in(std::string_view(host).substr(0, gap));
  const auto last = groups_in(std::string_view(host).substr(std::min(gap + 2, host.size())));
  Address address{};
  std::copy(first.begin(), first.end(), address.begin());
  std::copy(last.rbegin(), last.rend(), address.rbegin());
  return address;
}

bool includes(const Address& address, const Address& other) {
  const bool is_other_ipv4 = std::equal(other.begin(), other.begin() + 6, kAnyOfIpv4.begin());
  return address == other || address == kAny || (address == kAnyOfIpv4 && is_other_ipv4);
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
