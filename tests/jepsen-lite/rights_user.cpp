#include "jepsen-lite/rights_user.hpp"

#include <chrono>
#include <thread>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/token.hpp"

namespace raftkit::jepsen::rights {

namespace {

// This is shorter than a pause or a partition, so that a member which has missed a revocation gets
// requests that began after it.
constexpr std::chrono::milliseconds kUserTimeout{700};
// This is longer than most faults, so that a watcher is still there when its member catches up.
constexpr std::chrono::milliseconds kWatchTimeout{6000};
constexpr int kRenewalsPerStream = 4;
constexpr std::chrono::milliseconds kBetweenRenewals{10};

std::unique_ptr<grpc::ClientContext> context_of(const Session& session,
                                                std::chrono::milliseconds timeout = kUserTimeout) {
  auto context = std::make_unique<grpc::ClientContext>();
  context->set_deadline(std::chrono::system_clock::now() + timeout);
  add_token(*context, session.token());
  return context;
}

etcdserverpb::PutRequest own_put(const Session& session, Time begin) {
  etcdserverpb::PutRequest request;
  request.set_key(session.account().prefix() + "own");
  request.set_value(value_written_at(begin));
  return request;
}

template <class Message>
Message about_all_keys(const Session& session) {
  Message message;
  message.set_key(session.account().prefix());
  message.set_range_end(session.account().prefix_end());
  return message;
}

/// Returns the error of a stream that has ended before it answered.
template <class Stream>
grpc::Status error_of(Stream& stream) {
  const grpc::Status status = stream.Finish();
  return status.ok() ? grpc::Status::CANCELLED : status;
}

}  // namespace

UserClient::UserClient(const std::string& endpoint, std::size_t member)
    : member_(member),
      channel_(connect(endpoint)),
      kv_(etcdserverpb::KV::NewStub(channel_)),
      lease_(etcdserverpb::Lease::NewStub(channel_)),
      watch_(etcdserverpb::Watch::NewStub(channel_)) {}

void UserClient::send(RequestKind kind, Session& session) {
  switch (kind) {
    case RequestKind::put:
      return put(session);
    case RequestKind::txn:
      return txn(session);
    case RequestKind::get:
    case RequestKind::serializable_get:
      return get(kind, session);
    case RequestKind::keep_alive:
      return keep_alive(session);
    case RequestKind::watch:
      return watch(session);
  }
}

void UserClient::put(Session& session) {
  const Time begin = elapsed();
  etcdserverpb::PutResponse response;
  const auto status = kv_->Put(context_of(session).get(), own_put(session, begin), &response);
  record_answer(session, RequestKind::put, begin, status);
}

void UserClient::txn(Session& session) {
  const Time begin = elapsed();
  etcdserverpb::TxnRequest request;
  *request.add_success()->mutable_request_range() =
      about_all_keys<etcdserverpb::RangeRequest>(session);
  has_txn_written_ = !has_txn_written_;
  if (has_txn_written_) *request.add_success()->mutable_request_put() = own_put(session, begin);
  etcdserverpb::TxnResponse response;
  const auto status = kv_->Txn(context_of(session).get(), request, &response);
  record_answer(session, RequestKind::txn, begin, status);
  for (const auto& part : response.responses()) {
    for (const mvccpb::KeyValue& kv : part.response_range().kvs())
      record_value(session, RequestKind::txn, kv);
  }
}

void UserClient::get(RequestKind kind, Session& session) {
  const Time begin = elapsed();
  auto request = about_all_keys<etcdserverpb::RangeRequest>(session);
  request.set_serializable(kind == RequestKind::serializable_get);
  etcdserverpb::RangeResponse response;
  const auto status = kv_->Range(context_of(session).get(), request, &response);
  record_answer(session, kind, begin, status);
  for (const mvccpb::KeyValue& kv : response.kvs())
    record_value(session, kind, kv);
}

// Each message counts as a request, because a stream must not keep the rights that it began with.
void UserClient::keep_alive(Session& session) {
  Time begin = elapsed();
  const auto context = context_of(session);
  const auto stream = lease_->LeaseKeepAlive(context.get());
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(session.account().lease);
  for (int i = 0; i < kRenewalsPerStream; ++i) {
    etcdserverpb::LeaseKeepAliveResponse response;
    if (!stream->Write(request) || !stream->Read(&response))
      return record_answer(session, RequestKind::keep_alive, begin, error_of(*stream));
    record_answer(session, RequestKind::keep_alive, begin, grpc::Status::OK);
    std::this_thread::sleep_for(kBetweenRenewals);
    begin = elapsed();
  }
  context->TryCancel();
}

void UserClient::watch(Session& session) {
  const Time begin = elapsed();
  const auto context = context_of(session, kWatchTimeout);
  const auto stream = watch_->Watch(context.get());
  etcdserverpb::WatchRequest request;
  *request.mutable_create_request() = about_all_keys<etcdserverpb::WatchCreateRequest>(session);
  // The watcher receives past events first, which take another path in the server than new ones.
  request.mutable_create_request()->set_start_revision(session.account().first_revision);
  etcdserverpb::WatchResponse response;
  if (!stream->Write(request) || !stream->Read(&response))
    return record_answer(session, RequestKind::watch, begin, error_of(*stream));
  const grpc::Status refusal(grpc::UNKNOWN, response.cancel_reason());
  record_answer(
      session, RequestKind::watch, begin, response.canceled() ? refusal : grpc::Status::OK);
  do {
    for (const mvccpb::Event& event : response.events())
      record_value(session, RequestKind::watch, event.kv());
  } while (!response.canceled() && stream->Read(&response));
  context->TryCancel();
}

void UserClient::record_answer(Session& session,
                               RequestKind kind,
                               Time begin,
                               const grpc::Status& status) const {
  if (!status.ok() && !is_denial(status.error_message())) return;
  const Answer answer = status.ok() ? Answer::succeeded : Answer::denied;
  session.record(Request{kind, begin, elapsed(), answer, member_});
}

void UserClient::record_value(Session& session,
                              RequestKind source,
                              const mvccpb::KeyValue& kv) const {
  session.record(Sighting{source, write_time_of(kv.value()), elapsed(), member_});
}

}  // namespace raftkit::jepsen::rights
