#include "grpc/plain_request.hpp"

#include <array>

namespace kvstore::http2 {

namespace {

// Far more than for gRPC, whose clients take each answer whole. An application may read an HTTP
// body item by item, and wait for another request after each.
constexpr std::size_t kMaxUnreadPlainBytes = std::size_t{256} << 20;

}  // namespace

PlainRequest::PlainRequest(ConnectionState& connection,
                           std::int32_t id,
                           RequestHead head,
                           const PlainService& service)
    : Exchange(connection, id, head), service_(service), head_(std::move(head)) {
  if (head_.is_too_large()) refuse("431");
}

void PlainRequest::receive(std::string_view bytes) {
  if (is_taken_) return;
  if (body_.size() + bytes.size() > service_.max_body_bytes) return refuse("413");
  body_.append(bytes);
}

void PlainRequest::advance() {
  // A client need not announce the length, so a body that grows large reserves the most it may be.
  const bool is_large = !has_request_ended() && body_.size() > kStreamWindowBytes / 2;
  if (is_large) (void)reserve(service_.max_body_bytes);
  if (!is_taken_ && !hold(body_.size())) {
    (void)refuse_for_memory();
    refuse("429");
  }
  if (!is_taken_ && has_request_ended() && !park(kMaxUnreadPlainBytes)) {
    is_taken_ = true;
    body_bytes_ = body_.size();
    // A short body may be complete while it still waits for its reservation.
    has_reservation() ? shrink_reservation(body_bytes_) : release_reservation();
    service_.serve(shared_from_this());
    forget_request();
  }
  if (!open_window(body_.size(), is_large && !is_taken_ ? service_.max_body_bytes : 0) &&
      !is_taken_)
    refuse("429");
}

void PlainRequest::refuse(std::string_view status) {
  is_taken_ = true;
  forget_request();
  release_reservation();
  (void)hold(0);
  respond(std::array{header_field(":status", status)}, Body::none);
}

void PlainRequest::forget_request() {
  std::string().swap(body_);  // an assignment would keep the memory
  head_.clear();
}

bool PlainRequest::wait() {
  return connection() != nullptr && start_waiting();
}

void PlainRequest::begin(unsigned status, const std::vector<Field>& fields) {
  if (connection() == nullptr) return;
  const std::string number = std::to_string(status);
  std::vector<nghttp2_nv> all = {header_field(":status", number)};
  for (const Field& field : fields)
    all.push_back(header_field(field.name, field.value));
  respond(all, Body::follows);
}

void PlainRequest::write(std::string bytes, std::shared_ptr<const void> held) {
  if (connection() == nullptr) return;
  add_output([&](SendQueue& out) { out.add_plain(std::move(bytes), std::move(held)); });
}

void PlainRequest::end() {
  if (connection() == nullptr) return;
  release_reservation();
  end_output({});
}

void PlainRequest::abort() {
  if (connection() != nullptr) reset();
}

void PlainRequest::release_request() {
  body_bytes_ = 0;
  keep_request();
}

void PlainRequest::keep_request() {
  if (connection() == nullptr) return;
  release_reservation();
  if (hold(body_bytes_)) return;
  (void)refuse_for_memory();
  reset();
}

void PlainRequest::on_writable() {
  if (listener_.on_writable) listener_.on_writable();
}

void PlainRequest::on_close() {
  const Listener listener = std::exchange(listener_, {});
  if (listener.on_close) listener.on_close();
}

}  // namespace kvstore::http2
