// Calls a typed machine from a process outside its cluster. Link raftkit::client, which needs no
// storage library.
//
// Tier: start.
#pragma once

#include <array>
#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <variant>

#include "raftkit/log_sink.hpp"
#include "raftkit/tls_options.hpp"
#include "raftkit/typed_client.hpp"

namespace raftkit {

/// The options of connect().
struct ClientOptions {
  /// For https: `trusted_ca_file` verifies the hosts, and `cert_file` and `key_file` identify this
  /// client. The client reloads the files when they change.
  TlsOptions tls = {};
  /// For how long connect() tries to reach a host.
  std::chrono::milliseconds connect_timeout{10'000};
  /// For how long a call is repeated, from 0 to 30 days.
  std::chrono::milliseconds retry_for{30'000};
  /// The cluster that the URLs must lead to. Without a value, it is the first one that answers.
  std::optional<ClusterId> cluster = {};
  /// Receives the warnings about the certificates.
  std::shared_ptr<LogSink> log_sink = null_log_sink();
};

namespace detail {

[[nodiscard]] Result<std::shared_ptr<Channel>> connect_channel(
    std::string_view urls,
    const ClientOptions& options,
    std::span<const RequestType* const> requests);

template <class Machine>
struct Connected : Client<Machine> {
  explicit Connected(std::shared_ptr<Channel> channel) : Client<Machine>(std::move(channel), {}) {}

  template <class... All>
  static auto types_of(std::variant<All...>* /*requests*/) {
    return std::array{&kRequestType<Machine, All>...};
  }
};

}  // namespace detail

/// Connects to the cluster of `Machine`, and blocks until one host has answered. `urls` are client
/// URLs of any hosts, separated by commas. The client then learns the other hosts and the leaders,
/// and follows their changes. It never calls another cluster. If all `urls` have https, it calls no
/// URL without TLS.
///
///     const Result<Client<Counter>> client = connect<Counter>("http://localhost:2379");
///
/// The client has two threads, of which one runs the callbacks. When its last copy is destroyed,
/// the calls that are under way end with commit_unknown or `stopped`. Client::in_term() is not
/// supported.
///
/// Errors:
/// - invalid_option: A URL or an option is unusable.
/// - peer_unreachable: No host has answered in time. The message has the cause for each URL.
/// - protocol_mismatch: The cluster runs another machine, whose requests have other fields.
template <class Machine>
[[nodiscard]] Result<Client<Machine>> connect(std::string_view urls,
                                              const ClientOptions& options = {}) {
  if constexpr (detail::Checked<Machine>::kIsRight) {
    auto channel = detail::connect_channel(
        urls,
        options,
        detail::Connected<Machine>::types_of(static_cast<Machine::Requests*>(nullptr)));
    if (!channel) return std::move(channel).error();
    return Client<Machine>(detail::Connected<Machine>(*std::move(channel)));
  } else {
    return Errc::not_supported;
  }
}

}  // namespace raftkit
