// What a server offers.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "grpc/call.hpp"
#include "grpc/call_observer.hpp"

namespace kvstore {

/// The server's side of a call with many messages. Lives until the call has ended, for whatever
/// reason. Owner: the call's thread.
class StreamHandler {
 public:
  StreamHandler() = default;
  StreamHandler(const StreamHandler&) = delete;
  StreamHandler& operator=(const StreamHandler&) = delete;
  StreamHandler(StreamHandler&&) = delete;
  StreamHandler& operator=(StreamHandler&&) = delete;
  virtual ~StreamHandler() = default;

  /// While the client leaves so many bytes of a call's answers unread, its messages wait.
  static constexpr std::size_t kPauseBytes = std::size_t{64} << 10;

  /// `message` is valid during the call of this function.
  virtual void receive(std::string_view message) = 0;
  /// The client sends no more.
  virtual void receive_end() = 0;
  /// What was sent is on its way, or nearly so: there is room for more.
  virtual void on_writable() {}
  /// False: the client's messages wait, and flow control makes the client wait. The question is
  /// asked again when something that the handler sent has gone out.
  [[nodiscard]] virtual bool can_receive() const { return true; }
};

struct Method {
  /// For methods with one message and one answer. `message` is valid during the call.
  std::function<void(std::shared_ptr<Call> call, std::string_view message)> answer = nullptr;
  /// For all others. The call outlives its handler.
  std::function<std::unique_ptr<StreamHandler>(Call& call)> open = nullptr;
  std::shared_ptr<CallObserver> observer = nullptr;  ///< null: calls are not counted
  /// Its answer may take for ever: a server that stops does not wait for it.
  bool waits = false;
};

/// How a server treats the connections of its clients.
struct ConnectionRules {
  /// Of one connection at a time, beside its waiting calls; others wait at the client.
  std::uint32_t max_calls = 1'000;
  /// Clients that ask more often for a sign of life are sent away, as by etcd; 0 or less: none is.
  std::chrono::nanoseconds min_client_ping_interval = std::chrono::seconds(5);
  /// A client that has been silent for so long is asked for a sign of life; 0 or less: none is.
  std::chrono::nanoseconds ping_interval = std::chrono::seconds(15);
  /// And so long after that its connection is closed; 0 or less: no client is asked.
  std::chrono::nanoseconds ping_timeout = std::chrono::seconds(15);
  /// Streams, and calls of methods that wait, on one connection. A further one is refused.
  std::uint32_t max_waiting_calls = 100'000;
};

/// How a call beyond ConnectionRules::max_waiting_calls ends.
[[nodiscard]] inline Status too_many_waiting_calls(const ConnectionRules& rules) {
  return {StatusCode::resource_exhausted,
          "kvstore: this connection has " + std::to_string(rules.max_waiting_calls) +
              " streams and waiting calls already; open another connection"};
}

/// By path, as in "/etcdserverpb.KV/Range".
class Methods {
 public:
  void add(std::string path, Method method) {
    methods_.insert_or_assign(std::move(path), std::move(method));
  }
  /// Shows each path with its method, which may be changed.
  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [path, method] : methods_)
      visit(path, method);
  }
  /// Null: it is not offered.
  [[nodiscard]] const Method* find(std::string_view path) const {
    const auto found = methods_.find(path);
    return found == methods_.end() ? nullptr : &found->second;
  }
  /// Whether there is a method of `service`, as in "etcdserverpb.KV".
  [[nodiscard]] bool has_service(std::string_view service) const {
    const std::string begin = "/" + std::string(service) + "/";
    const auto found = methods_.lower_bound(begin);
    return found != methods_.end() && found->first.starts_with(begin);
  }

  /// Of one message of a client: longer ones are refused. What etcd takes unless told otherwise.
  void set_max_message_bytes(std::size_t bytes) { max_message_bytes_ = bytes; }
  [[nodiscard]] std::size_t max_message_bytes() const { return max_message_bytes_; }
  void set_connection_rules(const ConnectionRules& rules) { connection_rules_ = rules; }
  [[nodiscard]] const ConnectionRules& connection_rules() const { return connection_rules_; }

 private:
  std::map<std::string, Method, std::less<>> methods_;
  std::size_t max_message_bytes_ = 2'097'152;
  ConnectionRules connection_rules_;
};

}  // namespace kvstore
