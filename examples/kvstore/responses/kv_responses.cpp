#include "responses/kv_responses.hpp"

#include <utility>

#include "proto/kvstore.pb.h"
#include "responses/key_lists.hpp"
#include "state_machine/compare.hpp"
#include "state_machine/ranges.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::ResponseHeader;
using etcdserverpb::ResponseOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using raftkit::Result;

namespace {

StreamedMessage beginning_with(const google::protobuf::MessageLite& fields) {
  StreamedMessage message;
  message.append(fields.SerializeAsString());
  return message;
}

/// Adds `response` as the field `field` of the next ResponseOp of `transaction`.
Result<void> add_operation(StreamedMessage& transaction,
                           int field,
                           Result<StreamedMessage> response) {
  if (!response) return response.error();
  response->forget();  // Else the sorted keys of all operations would be in memory at once.
  response->wrap(field);
  response->wrap(TxnResponse::kResponsesFieldNumber);
  transaction.append(*std::move(response));
  if (transaction.size() > kMaxMessageBytes) return make_error(RequestError::response_too_large);
  return {};
}

/// Goes through a command and the outline of its response, and replaces the keys in the outline
/// with lists from the history.
class Completion {
 public:
  Completion(const mvcc::View& view, Meter& meter, std::int64_t revision_before)
      : view_(view), meter_(meter), keys_(revision_before) {}

  Result<StreamedMessage> of(const etcdserverpb::PutRequest& request, PutResponse& outline) {
    outline.clear_prev_kv();
    auto message = beginning_with(outline);
    if (request.prev_kv()) {
      RangeRequest previous;
      previous.set_key(request.key());
      if (auto added = add(message, previous, PutResponse::kPrevKvFieldNumber); !added)
        return added.error();
    }
    keys_.add_put(request.key());
    return message;
  }

  Result<StreamedMessage> of(const etcdserverpb::DeleteRangeRequest& request,
                             DeleteRangeResponse& outline) {
    outline.clear_prev_kvs();
    auto message = beginning_with(outline);
    if (request.prev_kv()) {
      RangeRequest previous;
      previous.set_key(request.key());
      previous.set_range_end(request.range_end());
      if (auto added = add(message, previous, DeleteRangeResponse::kPrevKvsFieldNumber); !added)
        return added.error();
    }
    keys_.add_deletion(request.key(), request.range_end());
    return message;
  }

  Result<StreamedMessage> of(const RangeRequest& request, RangeResponse& outline) {
    RangeResponse head;
    head.set_allocated_header(outline.release_header());
    auto message = beginning_with(head);
    if (!request.count_only()) {
      if (auto added = add(message, request, RangeResponse::kKvsFieldNumber); !added)
        return added.error();
    }
    outline.clear_kvs();
    message.append(outline.SerializeAsString());
    return message;
  }

  Result<StreamedMessage> of(const TxnRequest& request, TxnResponse& outline) {
    google::protobuf::RepeatedPtrField<ResponseOp> responses;
    responses.Swap(outline.mutable_responses());
    auto message = beginning_with(outline);
    auto response = responses.begin();
    for (const RequestOp& each : outline.succeeded() ? request.success() : request.failure()) {
      const int field = response->response_case();
      if (auto added = add_operation(message, field, of(each, *response++)); !added)
        return added.error();
    }
    return message;
  }

  /// Completes `outline`, which is the encoded `Response` to `request`.
  template <class Response, class Request>
  Result<StreamedMessage> of(const Request& request,
                             const raftkit::Bytes& outline,
                             ResponseHeader header) {
    Response response;
    if (auto decoded = decode_result(outline, response); !decoded) return decoded.error();
    header.set_revision(response.header().revision());
    response.mutable_header()->Swap(&header);
    return of(request, response);
  }

 private:
  Result<StreamedMessage> of(const RequestOp& request, ResponseOp& outline) {
    if (request.has_request_range())
      return of(request.request_range(), *outline.mutable_response_range());
    if (request.has_request_put())
      return of(request.request_put(), *outline.mutable_response_put());
    if (request.has_request_txn())
      return of(request.request_txn(), *outline.mutable_response_txn());
    return of(request.request_delete_range(), *outline.mutable_response_delete_range());
  }

  Result<void> add(StreamedMessage& message, const RangeRequest& request, int field) {
    KeySpace keys = request.revision() > 0
                        ? KeySpace(request.revision())
                        : keys_.within(range_of(request.key(), request.range_end()));
    const std::int64_t revision = keys.revision();
    return message.append(KeyList::make(request, std::move(keys), field), revision, view_, meter_);
  }

  const mvcc::View& view_;
  Meter& meter_;
  KeySpace keys_;
};

}  // namespace

Result<StreamedMessage> KvResponses::of(const RangeRequest& request) {
  return range(request, header_);
}

Result<StreamedMessage> KvResponses::of(const TxnRequest& request) {
  const ViewReader reader(view_, meter_.pace());
  const auto holds = compare_all(reader, request);
  if (!holds) return holds.error();
  TxnResponse head;
  *head.mutable_header() = header_;
  head.mutable_header()->set_revision(view_.revision());
  head.set_succeeded(*holds);
  auto message = beginning_with(head);
  for (const RequestOp& operation : *holds ? request.success() : request.failure()) {
    auto added = check_revision(reader, operation.request_range());
    if (added) {
      added = add_operation(
          message, ResponseOp::kResponseRangeFieldNumber, range(operation.request_range(), {}));
    }
    if (!added) return added.error();
  }
  return message;
}

Result<StreamedMessage> KvResponses::of(const DeferredResponse& deferred) {
  Command command;
  if (!parse(deferred.command.span(), command)) return make_error(RequestError::malformed_command);
  Completion completion(view_, meter_, deferred.revision_before);
  if (command.has_put())
    return completion.of<PutResponse>(command.put(), deferred.outline, header_);
  if (command.has_txn())
    return completion.of<TxnResponse>(command.txn(), deferred.outline, header_);
  return completion.of<DeleteRangeResponse>(command.delete_range(), deferred.outline, header_);
}

Result<StreamedMessage> KvResponses::range(const RangeRequest& request, ResponseHeader header) {
  const auto revision = revision_to_read(ViewReader(view_), request);
  if (!revision) return revision.error();
  ++ranges_;
  RangeResponse fields;
  header.set_revision(view_.revision());
  fields.mutable_header()->Swap(&header);
  auto message = beginning_with(fields);
  fields.Clear();

  const mvcc::KeyRange range = range_of(request.key(), request.range_end());
  std::optional<std::int64_t> count;
  if (!request.count_only()) {
    const auto keys = KeyList::make(request, KeySpace(*revision), RangeResponse::kKvsFieldNumber);
    if (auto added = message.append(keys, *revision, view_, meter_); !added) return added.error();
    fields.set_more(keys->summary().has_more);
    count = keys->summary().count;
  } else if (range.is_single) {
    const auto found = view_.get(range.begin, *revision);
    if (!found) return found.error();
    count = *found ? 1 : 0;
  }
  const auto counted =
      count ? Result<std::int64_t>(*count) : view_.count(range, *revision, meter_.pace());
  if (!counted) return counted.error();
  fields.set_count(*counted);
  message.append(fields.SerializeAsString());
  return message;
}

}  // namespace kvstore
