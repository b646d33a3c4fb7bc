#include "grpc/exchange.hpp"

#include <algorithm>
#include <utility>

namespace kvstore::http2 {

namespace {

// A stream that has less than that to send is asked for more.
constexpr std::size_t kLowWaterBytes = std::size_t{16} << 10;
// So much may be decompressed for one connection in one turn of the loop, and one message more.
constexpr std::size_t kInflatedBytesPerTurn = std::size_t{64} << 10;
// Well below the largest window that HTTP/2 allows.
constexpr std::size_t kMaxWindowBytes = std::size_t{1} << 30;

/// The memory that the allowed number of calls can use outside the budget. A client can exceed it
/// only with the extra streams that it was granted for its waiting calls.
std::size_t max_unreserved_bytes(const ConnectionRules& rules) {
  return std::max(rules.max_calls, ConnectionRules().max_calls) *
         (kMaxHeadBytes + kStreamWindowBytes);
}

}  // namespace

nghttp2_nv header_field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

Exchange::Exchange(ConnectionState& connection, std::int32_t id, const RequestHead& head)
    : connection_(&connection),
      id_(id),
      head_bytes_(head.is_too_large() ? 0 : head.bytes),
      held_(connection.account) {
  if (connection.account->is_known) return;
  const auto token = std::ranges::find_if(head.fields, [](const Field& field) {
    return field.name == "token" || field.name == "authorization";
  });
  connection.account->show({token == head.fields.end() ? std::string_view() : token->value,
                            connection.client->certificate_name});
}

void Exchange::close() {
  auto memory = std::move(memory_);
  if (memory != nullptr) memory->on_contention(nullptr);
  release_reservation();
  memory_ = std::move(memory);
  connection_->unreserved_bytes -= unreserved_bytes_;
  connection_->parked.erase(id_);
  connection_->yielded.erase(id_);
  if (is_waiting_) {
    --connection_->waiting_calls;
  } else {
    connection_->unread_bytes -= out_.size();
  }
  connection_ = nullptr;
  on_close();
  out_ = {};
}

bool Exchange::start_waiting() {
  if (connection_->waiting_calls >= connection_->methods.connection_rules().max_waiting_calls)
    return false;
  ++connection_->waiting_calls;
  is_waiting_ = true;
  connection_->on_output();  // the session may have to announce more streams
  return true;
}

bool Exchange::park(std::size_t max_unread_bytes) {
  if (connection_->unread_bytes <= max_unread_bytes) return false;
  connection_->parked.insert(id_);
  return true;
}

bool Exchange::yield() {
  if (connection_->inflated_bytes < kInflatedBytesPerTurn) return false;
  connection_->yielded.insert(id_);
  connection_->on_output();
  return true;
}

bool Exchange::reserve(std::size_t bytes) {
  if (bytes <= kStreamWindowBytes) return true;
  is_in_budget_ = true;
  if (!connection_->budget.reserve(id_, bytes)) return false;
  if (auto memory = connection_->budget.take_memory(id_)) {
    memory_ = std::move(memory);
    moved_bytes_ = 0;
    memory_->on_contention([this] { drop_if_stalled(); });
  }
  return true;
}

/// Other requests wait for the memory of this one.
void Exchange::drop_if_stalled() {
  const bool awaits_client =
      !has_request_ended_ || out_.size() > 0 || connection_->parked.contains(id_);
  if (std::exchange(moved_bytes_, 0) >= kLeastProgressBytes || !awaits_client) return;
  release_reservation();
  reset();
}

bool Exchange::open_window(std::size_t stored_bytes, std::size_t message_bytes) {
  if (!count_unreserved(head_bytes_ + std::min(stored_bytes, kStreamWindowBytes))) return false;
  if (has_request_ended_) return true;
  const bool is_admitted = reserve(message_bytes);
  // One byte more than the message: some clients need an open window even to end their stream.
  const std::size_t needed = is_admitted ? message_bytes + 1 : 0;
  const std::size_t allowed = std::max(needed, kStreamWindowBytes);
  if (allowed <= stored_bytes) return true;
  const std::size_t room = std::min(allowed - stored_bytes, kMaxWindowBytes);
  const auto window = static_cast<std::size_t>(
      std::max(0, nghttp2_session_get_stream_local_window_size(connection_->session, id_)));
  const bool is_due = stored_bytes + window < needed || 2 * window < room;
  if (!is_due || window >= room) return true;
  nghttp2_submit_window_update(
      connection_->session, NGHTTP2_FLAG_NONE, id_, static_cast<std::int32_t>(room - window));
  connection_->on_output();
  return true;
}

/// Returns false if this stream has grown and the connection is over its limit.
bool Exchange::count_unreserved(std::size_t bytes) {
  const std::size_t before = std::exchange(unreserved_bytes_, bytes);
  connection_->unreserved_bytes = connection_->unreserved_bytes - before + bytes;
  return bytes <= before || connection_->unreserved_bytes <=
                                max_unreserved_bytes(connection_->methods.connection_rules());
}

void Exchange::release_reservation() {
  if (!std::exchange(is_in_budget_, false)) return;
  memory_.reset();
  connection_->budget.release(id_);
  connection_->on_output();  // the session admits the next request then
}

void Exchange::respond(std::span<const nghttp2_nv> fields, Body body) {
  nghttp2_data_provider source{};
  source.source.ptr = this;
  source.read_callback = [](nghttp2_session* /*session*/,
                            std::int32_t /*id*/,
                            std::uint8_t* frame,
                            std::size_t length,
                            std::uint32_t* flags,
                            nghttp2_data_source* data,
                            void* /*user*/) {
    return static_cast<Exchange*>(data->ptr)->fill({frame, length}, *flags);
  };
  nghttp2_submit_response(connection_->session,
                          id_,
                          fields.data(),
                          fields.size(),
                          body == Body::none ? nullptr : &source);
  has_responded_ = true;
  connection_->on_output();
}

void Exchange::end_output(std::vector<Field> trailers) {
  trailers_ = std::move(trailers);
  has_output_ended_ = true;
  wake();
}

void Exchange::reset(std::uint32_t code) {
  count_unread(std::exchange(out_, {}).size());
  has_output_ended_ = false;  // half a response must not look complete
  nghttp2_submit_rst_stream(connection_->session, NGHTTP2_FLAG_NONE, id_, code);
  connection_->on_output();
}

void Exchange::wake() {
  if (std::exchange(is_deferred_, false)) nghttp2_session_resume_data(connection_->session, id_);
  connection_->on_output();
}

ssize_t Exchange::fill(std::span<std::uint8_t> frame, std::uint32_t& flags) {
  const std::size_t before = out_.size();
  const std::size_t count = out_.take(frame);
  count_unread(before);
  moved_bytes_ += count;
  if (!has_output_ended_ && count > 0 && out_.size() <= kLowWaterBytes)
    connection_->writable.push_back(id_);
  if (out_.size() > 0) return static_cast<ssize_t>(count);
  if (has_output_ended_) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!trailers_.empty()) {
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      submit_trailers();
    }
  } else if (count == 0) {
    is_deferred_ = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  return static_cast<ssize_t>(count);
}

void Exchange::submit_trailers() {
  std::vector<nghttp2_nv> fields;
  fields.reserve(trailers_.size());
  for (const Field& field : trailers_)
    fields.push_back(header_field(field.name, field.value));
  nghttp2_submit_trailer(connection_->session, id_, fields.data(), fields.size());
}

void Exchange::count_unread(std::size_t before) {
  if (!is_waiting_) connection_->unread_bytes = connection_->unread_bytes - before + out_.size();
}

}  // namespace kvstore::http2
