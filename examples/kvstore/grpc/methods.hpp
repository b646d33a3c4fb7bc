// The table of a server's gRPC methods, and the limits for its client connections.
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
#include "grpc/request_memory.hpp"

namespace kvstore {

/// The server's side of a streaming call. It lives until the call has finished, for whatever
/// reason. Owner: the call's thread.
class StreamHandler {
 public:
  StreamHandler() = default;
  StreamHandler(const StreamHandler&) = delete;
  StreamHandler& operator=(const StreamHandler&) = delete;
  StreamHandler(StreamHandler&&) = delete;
  StreamHandler& operator=(StreamHandler&&) = delete;
  virtual ~StreamHandler() = default;

  /// While a call has this many bytes of unread responses, its incoming messages wait.
  static constexpr std::size_t kPauseBytes = std::size_t{64} << 10;

  /// `message` is valid only until this function returns.
  virtual void receive(std::string_view message) = 0;
  /// Called when the client sends no more messages.
  virtual void receive_end() = 0;
  /// Called when nearly all output has been sent, so that the handler can send more.
  virtual void on_writable() {}
  /// While this returns false, incoming messages wait and flow control blocks the client. It is
  /// called again when some of the handler's output has been sent.
  [[nodiscard]] virtual bool can_receive() const { return true; }
  /// Called within about a second after users, roles or permissions have changed.
  virtual void on_policy_change() {}
};

/// Who may call a method while authentication is enabled. rpc/auth/access_guard.hpp enforces it.
enum class Rule : std::uint8_t {
  root,  ///< Holders of the role root.
  user,  ///< Any valid identity.
  /// It depends on the request, so the handler must judge Call::caller(): see rpc/access.hpp.
  by_request,
  anyone,  ///< Tokens and certificates are ignored.
};

struct Method {
  /// Serves a unary method. `message` is valid only until the function returns.
  std::function<void(std::shared_ptr<Call> call, std::string_view message)> answer = nullptr;
  /// Opens a streaming method. The call outlives its handler.
  std::function<std::unique_ptr<StreamHandler>(Call& call)> open = nullptr;
  std::shared_ptr<CallObserver> observer = nullptr;  ///< If null, calls are not counted.
  /// Whether the method may block indefinitely. A server that shuts down does not wait for it.
  bool waits = false;
  /// Whether a stream stays open while the cluster has no leader to confirm its permissions.
  bool outlasts_outages = false;
  /// Whether a stream's messages wait for a read round even while authentication is disabled, but
  /// are served from this member's own state if there is no quorum.
  bool prefers_quorum = false;
  /// Whether a stream's handler waits for a read round itself if it needs one.
  bool has_own_round = false;
  /// Whether gRPC clients are sent to another member while Methods::is_out_of_service().
  bool needs_service = false;
  /// Whether a unary call is served while its connection has many unread responses, because the
  /// method itself holds back those that would be large.
  bool limits_its_responses = false;
  Rule rule = Rule::root;  ///< Set by Methods::add().
};

/// Limits and keep-alive settings for client connections.
struct ConnectionRules {
  /// The most concurrent calls on one connection, not counting waiting calls. Further calls queue
  /// at the client.
  std::uint32_t max_calls = 1'000;
  /// As in etcd, a client that pings more often than this is disconnected. 0 or less disables the
  /// check.
  std::chrono::nanoseconds min_client_ping_interval = std::chrono::seconds(5);
  /// The server pings a client that has been idle for this long. 0 or less disables pings.
  std::chrono::nanoseconds ping_interval = std::chrono::seconds(15);
  /// The time to wait for the reply to a ping before the connection is closed. 0 or less disables
  /// pings.
  std::chrono::nanoseconds ping_timeout = std::chrono::seconds(15);
  /// The most streams and blocking calls on one connection. Further ones are refused.
  std::uint32_t max_waiting_calls = 100'000;
};

/// Returns the status of a call that exceeds ConnectionRules::max_waiting_calls.
[[nodiscard]] inline Status too_many_waiting_calls(const ConnectionRules& rules) {
  return {StatusCode::resource_exhausted,
          "kvstore: this connection has " + std::to_string(rules.max_waiting_calls) +
              " streams and waiting calls already; open another connection"};
}

/// The methods by their paths, such as "/etcdserverpb.KV/Range".
class Methods {
 public:
  void add(std::string path, Rule rule, Method method) {
    method.rule = rule;
    methods_.insert_or_assign(std::move(path), std::move(method));
  }
  /// Calls `visit` with each path and its method, which `visit` may modify.
  template <class Visit>
  void for_each(Visit visit) {
    for (auto& [path, method] : methods_)
      visit(path, method);
  }
  /// Returns null if there is no method at `path`.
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

  /// Sets the size limit for one request message. The default is etcd's.
  void set_max_message_bytes(std::size_t bytes) { max_message_bytes_ = bytes; }
  [[nodiscard]] std::size_t max_message_bytes() const { return max_message_bytes_; }
  void set_connection_rules(const ConnectionRules& rules) { connection_rules_ = rules; }
  [[nodiscard]] const ConnectionRules& connection_rules() const { return connection_rules_; }

  void set_out_of_service_when(std::function<bool()> holds) { out_of_service_ = std::move(holds); }
  /// Whether this member cannot serve for now, so that its clients should use the others.
  [[nodiscard]] bool is_out_of_service() const { return out_of_service_ && out_of_service_(); }

  [[nodiscard]] const std::shared_ptr<RequestMemory>& request_memory() const {
    return request_memory_;
  }

 private:
  std::map<std::string, Method, std::less<>> methods_;
  std::size_t max_message_bytes_ = 2'097'152;
  ConnectionRules connection_rules_;
  std::function<bool()> out_of_service_;
  std::shared_ptr<RequestMemory> request_memory_ = std::make_shared<RequestMemory>();
};

}  // namespace kvstore
