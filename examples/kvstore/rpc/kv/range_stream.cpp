#include "rpc/kv/range_stream.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "auth/permissions.hpp"
#include "responses/key_lists.hpp"
#include "responses/kv_responses.hpp"
#include "rpc/access.hpp"
#include "rpc/kv/message_sender.hpp"
#include "rpc/status.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/validate.hpp"

namespace kvstore {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using raftkit::Result;

Status check_streamable(const RangeRequest& request) {
  if (const auto refused = validate(request)) return to_status(*refused);
  if (request.sort_order() == RangeRequest::DESCEND ||
      (request.sort_order() == RangeRequest::ASCEND && request.sort_target() != RangeRequest::KEY))
    return {StatusCode::unimplemented,
            "kvstore: RangeStream sorts only ascending by key; use Range"};
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
      request.min_create_revision() != 0 || request.max_create_revision() != 0)
    return {StatusCode::unimplemented, "kvstore: RangeStream has no revision filters; use Range"};
  return {};
}

/// Divides one range into messages. Owner: one thread at a time.
class RangeMessages {
 public:
  RangeMessages(const ServiceContext& context, Call& call)
      : context_(context), call_(call.shared_from_this()) {}

  RangeRequest request;

  [[nodiscard]] const std::shared_ptr<Call>& call() const { return call_; }
  [[nodiscard]] auth::Verdict judge(const auth::Policy& policy) const {
    return auth::judge({policy, call_->caller()}, request);
  }

  /// As in etcd, the stream fails when a compaction has passed its revision.
  Result<StreamedMessage> next(const mvcc::View& view, Meter& meter) {
    const auto newest = context_.state_machine.view();
    if (const auth::Verdict verdict = judge(*newest->position().policy);
        verdict != auth::Verdict::allowed)
      return make_error(to_request_error(verdict));
    if (sent_ == 0) {
      const auto revision = revision_to_read(ViewReader(view), request);
      if (!revision) return revision.error();
      revision_ = *revision;
      context_.complete(header_, context_.replica.status());
      header_.set_revision(view.revision());
      rest_ = request.key();
    }
    if (revision_ < newest->compacted()) return make_error(RequestError::compacted);
    auto message = request.count_only() || request.range_end().empty()
                       ? KvResponses(view, meter, header_).of(request)
                       : next_keys(view, meter);
    if (!message) return message;
    if (!message->has_successor) context_.state_machine.operation_counts().add_ranges(1);
    message->wrap(etcdserverpb::RangeStreamResponse::kRangeResponseFieldNumber);
    return message;
  }

 private:
  /// Only the last message has a header.
  Result<StreamedMessage> next_keys(const mvcc::View& view, Meter& meter) {
    constexpr std::size_t message_bytes = std::size_t{512} << 10;
    constexpr std::int64_t first_keys = 10;  // As in etcd, the messages double from here.
    RangeRequest part;
    part.set_key(rest_);
    part.set_range_end(request.range_end());
    part.set_keys_only(request.keys_only());
    part.set_limit(std::min({sent_ + first_keys,
                             std::int64_t{PieceWriter::kMaxPassItems},
                             request.limit() > 0 ? request.limit() - sent_ : INT64_MAX}));
    const auto keys = KeyList::make(
        std::move(part), KeySpace(revision_), RangeResponse::kKvsFieldNumber, message_bytes);
    StreamedMessage message;
    if (auto added = message.append(keys, revision_, view, meter); !added) return added.error();
    const KeyList::Summary& found = keys->summary();
    const std::int64_t sent = sent_ + found.shown;
    message.has_successor = found.has_more && sent != request.limit();
    if (message.has_successor) {
      message.need(revision_);
      sent_ = sent;
      rest_ = found.next_key;
      return message;
    }
    const auto unsent =
        found.has_more
            ? view.count(range_of(found.next_key, request.range_end()), revision_, meter.pace())
            : Result<std::int64_t>(0);
    if (!unsent) return unsent.error();
    RangeResponse last;
    *last.mutable_header() = header_;
    last.set_more(found.has_more);
    last.set_count(sent + *unsent);
    message.append(last.SerializeAsString());
    return message;
  }

  const ServiceContext& context_;
  const std::shared_ptr<Call> call_;
  etcdserverpb::ResponseHeader header_;
  std::int64_t revision_ = 0;
  std::string rest_;  // the first key that has not been sent
  std::int64_t sent_ = 0;
};

void send_range(const ServiceContext& context, const std::shared_ptr<RangeMessages>& messages) {
  send_messages(context,
                {.call = messages->call(),
                 .key = messages->request.key(),
                 .range_end = messages->request.range_end()},
                {.source = [messages](const mvcc::View& view, Meter& meter) {
                  return messages->next(view, meter);
                }});
}

void start(const ServiceContext& context,
           const std::shared_ptr<RangeMessages>& messages,
           std::string_view request) {
  Call& call = *messages->call();
  if (!messages->request.ParseFromArray(request.data(), static_cast<int>(request.size())))
    return call.finish({StatusCode::internal, "grpc: error unmarshalling request"});
  if (const Status status = refusal(call, context).value_or(check_streamable(messages->request));
      !status.is_ok())
    return call.finish(status);
  // As for Range, a refusal waits for a round, because this member may lag behind a grant.
  const auth::Verdict verdict = messages->judge(*context.state_machine.policy());
  if (verdict == auth::Verdict::bad_token ||
      (messages->request.serializable() && verdict == auth::Verdict::allowed))
    return send_range(context, messages);
  context.replica.read_index(
      [&context, weak = std::weak_ptr(messages)](raftkit::error_code failed) {
        const auto waiting = weak.lock();
        if (waiting == nullptr) return;
        if (!failed) return send_range(context, waiting);
        answer(waiting->call(), report(context, *waiting->call(), raftkit::Error(failed)));
      });
}

class RangeStreamHandler final : public StreamHandler {
 public:
  RangeStreamHandler(const ServiceContext& context,
                     Call& call,
                     std::shared_ptr<RequestMemory> memory)
      : context_(context), call_(call), held_(MemoryAccount::open(std::move(memory))) {}

  void receive(std::string_view message) override {
    if (messages_ != nullptr) return refuse_message_count();
    held_.account().is_known = judge_locally(context_, call_, needs_user) == auth::Verdict::allowed;
    if (!held_.resize(message.size())) return call_.finish(held_.refuse());
    messages_ = std::make_shared<RangeMessages>(context_, call_);
    start(context_, messages_, message);
  }
  void receive_end() override {
    if (messages_ == nullptr) refuse_message_count();
  }

 private:
  void refuse_message_count() {
    call_.finish({StatusCode::internal, "grpc: this method takes exactly one message"});
  }

  const ServiceContext& context_;
  Call& call_;
  HeldMemory held_;                          // the request
  std::shared_ptr<RangeMessages> messages_;  // The call drops its handler when it closes.
};

}  // namespace

Method range_stream_method(const ServiceContext& context, std::shared_ptr<RequestMemory> memory) {
  return {.open =
              [&context, memory = std::move(memory)](Call& call) {
                return std::make_unique<RangeStreamHandler>(context, call, memory);
              },
          .has_own_round = true};
}

}  // namespace kvstore
