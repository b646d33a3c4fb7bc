// The calls on a typed machine.
//
// Tier: start.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "raftkit/detail/channel.hpp"

namespace raftkit {

class Replica;

namespace detail {

/// Anything else is a completion token of Asio.
template <class Done, class T>
concept IsCallback = std::is_void_v<std::invoke_result_t<Done&, Result<T>>> &&
                     !requires { typename Done::executor_type; };

/// typed_asio.hpp specializes it for `true`.
template <class Token, bool = true>
struct TokenCall {
  static_assert(false,
                "a callback takes the call's raftkit::Result and returns void; a completion token "
                "of Asio needs raftkit/typed_asio.hpp");
};

[[nodiscard]] std::shared_ptr<Channel> channel_of(const Replica& replica);
[[nodiscard]] GroupId group_of(const Replica& replica);

}  // namespace detail

/// Sends the requests of `Machine` to the groups of a cluster. A Client is cheap to copy.
/// Thread-safe.
///
/// A call blocks and returns a Result. Its last argument can be a callback, which follows the rules
/// of Replica, or with typed_asio.hpp a completion token such as `asio::use_awaitable`.
template <class Machine>
class Client {
 public:
  /// Calls the Service of `replica`, as ServiceOptions::while_leading needs to. A request without a
  /// shard key goes to the replica's group.
  explicit Client(const Replica& replica)
      : channel_(detail::channel_of(replica)), scope_{detail::group_of(replica)} {}

  /// Applies a command exactly once, or answers a query in a linearizable read, and gives a Result
  /// of the request's Answer. raftkit repeats the call through elections and moves, for
  /// SessionClientOptions::retry_for. An error of the application is part of the Answer.
  ///
  ///     const Result<long> sum = service.call(Add{2}, {.timeout = 2s});
  ///
  /// After commit_unknown, a command may still be applied. After any other error it never is.
  ///
  /// Errors:
  /// - commit_unknown: The command was sent, and its answer has not arrived in time, or cannot be
  /// read.
  /// - invalid_argument: validate() has refused the request, or its group is not clear.
  /// - level_too_low: The request, or a field that it sets, is newer than the group's level.
  /// - permission_denied: ClientPortOptions::admit has refused a client outside the cluster.
  /// - cluster_mismatch: The URLs of connect() now lead to another cluster, such as a restored one.
  /// - Those of Replica::propose() for a command, and those of Replica::query() for a query.
  template <class Request, class Done = detail::Wait>
  [[nodiscard]] auto call(const Request& request,
                          const CallLimits& limits = {},
                          Done done = {}) const {
    if constexpr (may_send<Request>()) {
      return start<Request>(encode(request), limits, std::move(done));
    } else {
      return Result<detail::AnswerOrVoid<Request>>(Errc::not_supported);
    }
  }

  /// Waits until the answer to `query` differs from `known`, and gives it as call() does. It misses
  /// no change that lasts. The errors are those of call() and of Replica::watch().
  ///
  ///     for (long sum = 0; const auto next = service.watch(Sum{}, sum); sum = *next) show(*next);
  template <class Request, class Done = detail::Wait>
  [[nodiscard]] auto watch(const Request& query,
                           const AnswerOf<Request>& known,
                           const CallLimits& limits = {},
                           Done done = {}) const {
    static_assert(!detail::IsCommand<Machine, Request>, "only a query can be watched");
    if constexpr (may_send<Request>()) {
      detail::TypedCall call = encode(query);
      FieldLevel all;
      call.known = Codec<AnswerOf<Request>>::encode(known, all);
      return start<Request>(std::move(call), limits, std::move(done));
    } else {
      return Result<AnswerOf<Request>>(Errc::not_supported);
    }
  }

  /// Returns a client that sends the requests without a shard key to `group`. A request with a key
  /// still goes to the key's group.
  [[nodiscard]] Client in_group(GroupId group) const { return {channel_, {group}}; }

  /// Returns a client whose commands are applied only if this host leads the client's group in
  /// `term`. They fail with not_leader otherwise, and are never repeated.
  [[nodiscard]] Client in_term(Term term) const { return {channel_, {scope_.group, term}}; }

  /// Returns the groups over which the keys are spread, for a query that concerns all of them.
  [[nodiscard]] Result<std::vector<GroupId>> groups() const {
    const auto range = channel_->key_groups();
    if (!range) return range.error();
    std::vector<GroupId> all;
    while (all.size() < range->count)
      all.emplace_back(range->first.value + all.size());
    return all;
  }

 protected:
  /// Only raftkit makes a channel.
  Client(std::shared_ptr<detail::Channel> channel, detail::CallScope scope)
      : channel_(std::move(channel)), scope_(scope) {}

 private:
  template <class Request>
  static consteval bool may_send() {
    if constexpr (detail::Checked<Machine>::kIsRight) return Sendable<Request>::kIsRight;
    return false;
  }
  template <class Request>
  struct Sendable {
    static constexpr bool kIsListed = detail::Checked<Machine>::template kHas<Request>;
    static_assert(kIsListed, "the machine's Requests lack this type");
    static_assert(!kIsListed || detail::HasAnswer<Request>,
                  "a request without an Answer is a timer's command, which no caller can send");
    static constexpr bool kIsRight = kIsListed && detail::HasAnswer<Request>;
  };

  template <class Request>
  [[nodiscard]] detail::TypedCall encode(const Request& request) const {
    static const std::uint32_t reader_version = [] {
      detail::Layout layout{FieldLevel()};
      detail::describe_request<Request>(layout);
      return std::max(layout.level.highest(), detail::declared_version_of<Machine>());
    }();
    FieldLevel all;
    std::string body = Codec<Request>::encode(request, all);
    return {&detail::kRequestType<Machine, Request>,
            std::move(body),
            all.highest(),
            reader_version,
            scope_};
  }

  template <class Request>
  static Result<AnswerOf<Request>> decode(Result<Bytes> bytes) {
    if (!bytes) return std::move(bytes).error();
    auto answer = Codec<AnswerOf<Request>>::decode(bytes->view(), UnknownFields::skip);
    if (!answer)
      return detail::unreadable_answer(detail::kRequestType<Machine, Request>, answer.error());
    return answer;
  }

  template <class Request, class Done>
  [[nodiscard]] auto start(detail::TypedCall call, const CallLimits& limits, Done done) const {
    if constexpr (std::is_same_v<Done, detail::Wait>) {
      return decode<Request>(channel_->wait(call, limits));
    } else if constexpr (detail::IsCallback<Done, AnswerOf<Request>>) {
      auto give = [done = std::move(done)](Result<Bytes> bytes) mutable {
        done(decode<Request>(std::move(bytes)));
      };
      channel_->send(call, limits, {std::move(give), true});
    } else if constexpr (requires { typename detail::TokenCall<Done>::IsDefined; }) {
      return detail::TokenCall<Done>::start(
          channel_, std::move(call), limits, decode<Request>, std::move(done));
    }
  }

  std::shared_ptr<detail::Channel> channel_;
  detail::CallScope scope_;
};

}  // namespace raftkit
