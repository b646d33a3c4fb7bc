// Addresses as etcd writes them: scheme, host and port, or the path of a Unix domain socket.
//
// Tier: extend.
#pragma once

#include <compare>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::config {

/// What "host:port" is made of. The host stands without the brackets of an IPv6 address; the port
/// is text, because "" and "02380" mean something too. Either may be empty.
struct HostPort {
  std::string host;
  std::string port;

  friend bool operator==(const HostPort&, const HostPort&) = default;
};

/// Splits at the colon before the port; an IPv6 host needs its brackets. Errors: invalid_argument.
[[nodiscard]] Result<HostPort> split_host_port(std::string_view text);
/// Puts brackets around a host with colons.
[[nodiscard]] std::string join_host_port(const HostPort& address);

/// True for "10.0.0.1" and "::1"; false for names, for zones and for leading zeros.
[[nodiscard]] bool is_ip_literal(std::string_view host);

/// A URL that etcd's rules accept: http or https with host:port and no path, or unix or unixs with
/// the path of a socket, which may have the form host:port.
/// Query, fragment and user are kept in the text, as in etcd, and mean nothing. Equality and order
/// are those of the text: "localhost" and "127.0.0.1" differ. Immutable.
class Url {
 public:
  /// White space around it is ignored. Errors: invalid_argument; the detail quotes the text and
  /// says what to write instead.
  [[nodiscard]] static Result<Url> parse(std::string_view text);

  [[nodiscard]] const std::string& scheme() const { return scheme_; }  ///< lower case
  [[nodiscard]] const std::string& host() const { return address_.host; }
  [[nodiscard]] const std::string& port() const { return address_.port; }
  /// Errors: invalid_argument: over 65535. An empty port is 0: any free one.
  [[nodiscard]] Result<std::uint16_t> port_number() const;
  /// "host:port", to connect to.
  [[nodiscard]] std::string host_port() const { return join_host_port(address_); }
  /// Returns whether the scheme is https or unixs.
  [[nodiscard]] bool is_encrypted() const { return scheme_ == "https" || scheme_ == "unixs"; }
  /// Returns whether the URL names a Unix domain socket.
  [[nodiscard]] bool is_unix() const { return !socket_path_.empty(); }
  /// The file of a Unix domain socket: "a.sock:0" of unix://a.sock:0, "/run/a" of unix:///run/a.
  /// Empty with other schemes.
  [[nodiscard]] const std::string& socket_path() const { return socket_path_; }
  /// The text that enters member IDs: lower-case scheme, everything else as it was written.
  [[nodiscard]] const std::string& text() const { return text_; }

  friend bool operator==(const Url& left, const Url& right) { return left.text_ == right.text_; }
  friend auto operator<=>(const Url& left, const Url& right) { return left.text_ <=> right.text_; }

 private:
  Url(std::string scheme, HostPort address, std::string text)
      : scheme_(std::move(scheme)), address_(std::move(address)), text_(std::move(text)) {}

  std::string scheme_;
  HostPort address_;
  std::string text_;
  std::string socket_path_;
};

/// URLs between commas; sorted by text, repetitions kept. Errors: as Url::parse; an empty piece is
/// one.
[[nodiscard]] Result<std::vector<Url>> parse_url_list(std::string_view text);

[[nodiscard]] std::vector<std::string> texts(std::span<const Url> urls);
/// Returns the host of each URL.
[[nodiscard]] std::vector<std::string> hosts(std::span<const Url> urls);

/// The texts with commas between them.
[[nodiscard]] std::string to_string(std::span<const Url> urls);

}  // namespace raftkit::config
