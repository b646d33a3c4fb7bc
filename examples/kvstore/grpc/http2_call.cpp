#include "grpc/http2_call.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "raftkit/detail/text.hpp"

namespace kvstore::http2 {

namespace {

// Above it a client gets no further answers before it has taken some.
constexpr std::size_t kMaxUnreadBytes = std::size_t{16} << 20;
/// Both texts must be literals: nghttp2 does not copy them.
nghttp2_nv constant_field(std::string_view name, std::string_view value) {
  nghttp2_nv made = header_field(name, value);
  made.flags = NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return made;
}

const std::array kResponseFields = {constant_field(":status", "200"),
                                    constant_field("content-type", "application/grpc")};

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const char character : text) {
    if (character >= ' ' && character <= '~' && character != '%') {
      encoded += character;
    } else {
      encoded += raftkit::format_text("%{:02X}", static_cast<std::uint8_t>(character));
    }
  }
  return encoded;
}

std::vector<Field> trailers_of(const Status& status) {
  std::vector<Field> fields;
  fields.push_back({"grpc-status", std::to_string(static_cast<int>(status.code))});
  if (!status.text.empty()) fields.push_back({"grpc-message", percent_encoded(status.text)});
  return fields;
}

}  // namespace

Http2Call::Http2Call(ConnectionState& connection,
                     std::int32_t id,
                     RequestHead& head,
                     Clock::time_point now)
    : Call(connection.executor, connection.client),
      Exchange(connection, id, head),
      method_(connection.methods.find(head.path)),
      in_(connection.methods.max_message_bytes()) {
  check(head);
  if (is_finished_) return;
  metadata_ = std::move(head.fields);
  in_.set_encoding(head.encoding);
  if (head.timeout) deadline_ = now + *head.timeout;
}

void Http2Call::check(const RequestHead& head) {
  if (head.is_too_large()) {
    return finish({StatusCode::resource_exhausted,
                   "kvstore: the call has " + std::to_string(head.bytes) +
                       " bytes of metadata, more than " + std::to_string(kMaxHeadBytes)});
  }
  if (head.method != "POST") return refuse("405");
  if (!head.is_grpc) return refuse("415");
  if (method_ != nullptr) return;
  finish(
      {StatusCode::unimplemented, "kvstore: " + head.path + " is not implemented in this version"});
}

/// Refuses a request that is not a gRPC call.
void Http2Call::refuse(std::string_view http_status) {
  is_finished_ = true;
  respond(std::array{header_field(":status", http_status)}, Body::none);
}

void Http2Call::start() {
  is_started_ = true;
  if (is_finished_) return;
  observed_.start(method_->observer.get());
  if ((method_->open || method_->waits) && !start_waiting())
    return finish(too_many_waiting_calls(connection()->methods.connection_rules()));
  if (method_->open) handler_ = method_->open(*this);
}

std::string_view Http2Call::metadata(std::string_view name) const {
  const auto found = std::find_if(
      metadata_.begin(), metadata_.end(), [&](const Field& field) { return field.name == name; });
  return found == metadata_.end() ? std::string_view() : std::string_view(found->value);
}

void Http2Call::receive(std::string_view bytes) {
  if (is_finished_) return;
  in_.add(bytes);
  // Outside the budget, a length that the client has merely announced must not allocate memory.
  if (has_reservation()) in_.reserve_next();
}

void Http2Call::advance() {
  if (!is_finished_ && !is_delivered_ && in_.failure().is_ok()) {
    const std::size_t inflated = method_->open ? 0 : in_.next_inflated_size(kStreamWindowBytes);
    const bool is_admitted = reserve(std::max(in_.next_size(), inflated));
    if (!hold(in_.size())) {
      finish(refuse_for_memory());
    } else if (is_started_ && is_admitted) {
      handler_ != nullptr ? deliver() : answer();
    }
  }
  if (!in_.failure().is_ok()) finish(in_.failure());
  if (is_finished_) {
    in_.clear();
    if (!is_delivered_) release_reservation();
  }
  (void)hold(in_.size() + kept_bytes_);  // It has not grown since it was admitted.
  if (open_window(in_.size(), in_.next_size())) return;
  finish({StatusCode::resource_exhausted,
          "kvstore: the incomplete requests on this connection use too much memory; spread the "
          "calls over more connections"});
  in_.clear();
}

std::optional<std::string_view> Http2Call::next_message() {
  const auto message = in_.next();
  connection()->inflated_bytes += in_.take_inflated_bytes();
  return message;
}

/// Messages that are not delivered keep the window closed, so the client waits.
void Http2Call::deliver() {
  if (unsent_bytes() >= StreamHandler::kPauseBytes) return;
  while (!is_finished_ && handler_->can_receive() && !yield()) {
    const auto message = next_message();
    if (!message) {
      is_delivered_ = has_request_ended() && in_.failure().is_ok();
      if (is_delivered_) handler_->receive_end();
      return;
    }
    observed_.received(message->size());
    handler_->receive(*message);
    in_.shrink();
    release_reservation();
  }
}

void Http2Call::answer() {
  const std::size_t expected = in_.next_size();
  const bool has_surplus = expected > 0 && in_.size() > expected;
  const auto is_parked = [this] { return !method_->limits_its_responses && park(kMaxUnreadBytes); };
  if (!has_surplus && (!has_request_ended() || is_parked() || yield())) return;
  const auto message = next_message();
  if (!in_.failure().is_ok()) return;
  if (!message || has_surplus)
    return finish({StatusCode::internal, "grpc: this method takes exactly one message"});
  // Other methods keep the request in memory until they finish, and so the reservation.
  if (is_waiting()) release_reservation();
  shrink_reservation(message->size());
  if (!hold(message->size())) return finish(refuse_for_memory());
  kept_bytes_ = message->size();
  is_delivered_ = true;
  observed_.received(message->size());
  method_->answer(shared_from_this(), *message);
  in_.clear();
}

/// Returns false if the call has finished.
bool Http2Call::prepare_to_send() {
  if (connection() == nullptr || is_finished_) return false;
  if (!has_responded()) respond(kResponseFields, Body::follows);
  return true;
}

void Http2Call::send(const google::protobuf::MessageLite& message) {
  if (prepare_to_send()) observed_.sent(add_output([&](SendQueue& out) { out.add(message); }));
}

void Http2Call::send(std::string_view message, std::shared_ptr<const void> owner) {
  if (!prepare_to_send()) return;
  observed_.sent(add_output([&](SendQueue& out) { out.add(message, owner); }));
}

void Http2Call::begin_message(std::size_t bytes, std::size_t /*text_bytes*/) {
  if (!prepare_to_send()) return;
  observed_.sent(bytes + add_output([&](SendQueue& out) { out.add_prefix(bytes); }));
  if (!method_->open) observed_.begin_response();
}

void Http2Call::release_request() {
  if (connection() == nullptr || method_->open) return;
  release_reservation();
  (void)hold(kept_bytes_ = 0);
}

void Http2Call::send_piece(const raftkit::Bytes& piece) {
  if (prepare_to_send()) add_output([&](SendQueue& out) { out.add_plain(piece); });
}

void Http2Call::finish(Status status) {
  if (connection() == nullptr || std::exchange(is_finished_, true)) return;
  observed_.end(status.code);
  if (is_delivered_) release_reservation();  // else the request is still stored
  std::vector<Field> trailers = trailers_of(status);
  if (has_responded()) return end_output(std::move(trailers));
  std::vector<nghttp2_nv> fields(kResponseFields.begin(), kResponseFields.end());
  for (const Field& field : trailers)
    fields.push_back(header_field(field.name, field.value));
  respond(fields, Body::none);
}

void Http2Call::abort() {
  if (connection() == nullptr) return;
  is_finished_ = true;
  // etcd's clients reopen a watch after INTERNAL, but not after RESOURCE_EXHAUSTED.
  method_ != nullptr && method_->outlasts_outages ? reset(NGHTTP2_INTERNAL_ERROR) : reset();
}

void Http2Call::on_writable() {
  if (handler_ == nullptr) return set_writable();
  advance();  // first, or a handler that always has output would never hear its client
  set_writable();
  if (!is_finished_) handler_->on_writable();
}

void Http2Call::tick(Clock::time_point now) {
  if (now < deadline_ || is_finished_) return;
  set_over();
  finish({StatusCode::deadline_exceeded, "context deadline exceeded"});
}

void Http2Call::drain(const Status& why) {
  if (is_waiting() || !is_started_) finish(why);
}

void Http2Call::on_close() {
  set_over();
  observed_.end(StatusCode::cancelled);
  in_.clear();
  handler_.reset();
}

}  // namespace kvstore::http2
