// The access check for the messages of a streaming call.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "auth/rights.hpp"
#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// The verdict of `rule` on `call`, by the policy that this member has applied. It allows every
/// call that the handler has to judge.
[[nodiscard]] auth::Verdict judge_rule(const ServiceContext& context, const Call& call, Rule rule);

/// Stands between a call and its handler. The caller is identified once, so a stream outlives its
/// token's TTL. While authentication is enabled, the handler gets each message only after a read
/// round, so it judges the message by every change that was acknowledged before. One round serves
/// all messages that wait. Owner: the call's thread.
class GuardedStream : public std::enable_shared_from_this<GuardedStream> {
 public:
  GuardedStream(const ServiceContext& context,
                Call& call,
                Rule rule,
                std::shared_ptr<RequestMemory> memory);

  /// Opens `method` for the stream's call. Returns null if the method has refused the call.
  [[nodiscard]] static std::unique_ptr<StreamHandler> open(std::shared_ptr<GuardedStream> stream,
                                                           const Method& method);
  void on_policy_change();

 private:
  class Handler;

  void receive(std::string_view message);
  void receive_end();
  [[nodiscard]] bool needs_round() const;
  void start_round();
  void repeat_round();
  void on_round(raftkit::error_code failed, std::size_t messages);
  void deliver(std::string_view message);
  void refuse(const Status& status);

  const ServiceContext& context_;
  Call& call_;  // Valid while handler_ is set.
  const Rule rule_;
  bool outlasts_outages_ = false;  // See Method.
  bool has_own_round_ = false;     // See Method.
  bool prefers_quorum_ = false;    // See Method.
  /// Lock and Election open streams for their caller just after a linearizable read.
  const bool is_in_process_;
  bool is_tentative_ = false;  // See Identification.
  std::unique_ptr<StreamHandler> handler_;
  std::deque<std::string> waiting_;  // A read round is running whenever it has messages.
  std::size_t waiting_bytes_ = 0;
  HeldMemory held_;
  bool has_ended_ = false;  // The client sends no more messages.
  bool is_refused_ = false;
};

}  // namespace kvstore
