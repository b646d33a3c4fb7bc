#include "grpc/session.hpp"

#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

namespace kvstore::http2 {

namespace {

// The connection's window opens as bytes arrive. Only those of the streams are held back, so a
// request that has to wait never blocks another one.
constexpr std::int32_t kConnectionWindow = 1 << 24;

constexpr int kMaxPingStrikes = 2;
constexpr std::string_view kTooManyPings = "too_many_pings";  // clients compare it

/// Sets the options of nghttp2 1.52 that matter to a server. The others apply to clients or have
/// suitable defaults.
const nghttp2_option* options() {
  static const nghttp2_option* const made = [] {
    nghttp2_option* options = nullptr;
    nghttp2_option_new(&options);
    // Else as many closed streams are remembered as may be open, for priorities that no client of
    // gRPC's sets: half as much processor time again, and twice the memory.
    nghttp2_option_set_no_closed_streams(options, 1);
    // Else 1,000 calls cancelled at once end the connection of a client that times out under load.
    constexpr std::uint64_t burst = 100'000;
    constexpr std::uint64_t per_second = 10'000;
    nghttp2_option_set_stream_reset_rate_limit(options, burst, per_second);
    // Else a call is refused if its host is written as a URL, which etcdctl does: "endpoint status
    // --cluster". What HTTP says of fields does not matter here: none is passed on.
    nghttp2_option_set_no_http_messaging(options, 1);
    // Exchange::open_window() decides how much a client may send.
    nghttp2_option_set_no_auto_window_update(options, 1);
    return options;
  }();
  return made;
}

bool is_last(const nghttp2_frame& frame) {
  return (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
         (frame.hd.type == NGHTTP2_DATA || frame.hd.type == NGHTTP2_HEADERS);
}

std::string_view text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

}  // namespace

struct Session::Callbacks {
  static Session& self(void* user) { return *static_cast<Session*>(user); }
  static Exchange* exchange(nghttp2_session* session, std::int32_t id) {
    return static_cast<Exchange*>(nghttp2_session_get_stream_user_data(session, id));
  }

  static int on_begin(nghttp2_session* /*session*/, const nghttp2_frame* /*frame*/, void* user) {
    self(user).head_.clear();
    return 0;
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_header(nghttp2_session* /*session*/,
                       const nghttp2_frame* frame,
                       const std::uint8_t* name,
                       std::size_t name_size,
                       const std::uint8_t* value,
                       std::size_t value_size,
                       std::uint8_t /*flags*/,
                       void* user) {
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;  // a client's trailers
    RequestHead& head = self(user).head_;
    head.add(text(name, name_size), text(value, value_size));
    // The end of the head may never come. The usual ones are too small to matter.
    constexpr std::size_t usual_bytes = 2048;
    if (head.bytes <= usual_bytes) return 0;
    const std::size_t held =
        std::min(head.bytes, kMaxHeadBytes) + head.fields.capacity() * sizeof(Field);
    if (self(user).held_head_.resize(held)) return 0;
    (void)self(user).held_head_.refuse();
    return NGHTTP2_ERR_CALLBACK_FAILURE;
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_data(nghttp2_session* session,
                     std::uint8_t /*flags*/,
                     std::int32_t id,
                     const std::uint8_t* bytes,
                     std::size_t size,
                     void* /*user*/) {
    nghttp2_session_consume_connection(session, size);
    if (Exchange* found = exchange(session, id)) {
      found->count_received(size);
      found->receive(text(bytes, size));
    }
    return 0;
  }

  static int on_frame(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type == NGHTTP2_PING)
      self(user).on_ping((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0);
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST)
      self(user).open(frame->hd.stream_id);
    Exchange* found = exchange(session, frame->hd.stream_id);
    if (found == nullptr) return 0;
    if (is_last(*frame)) found->receive_end();
    found->advance();
    return 0;
  }

  static int on_sent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS)
      self(user).ping_strikes_ = 0;
    // A call may be over before the client has sent everything: it need not.
    const std::int32_t id = frame->hd.stream_id;
    if (!is_last(*frame) || nghttp2_session_get_stream_remote_close(session, id) != 0) return 0;
    if (const Exchange* found = exchange(session, id);
        found != nullptr && found->cuts_request_short())
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
    return 0;
  }

  static int on_close(nghttp2_session* /*session*/,
                      std::int32_t id,
                      std::uint32_t /*error*/,
                      void* user) {
    self(user).close(id);
    return 0;
  }

  static const nghttp2_session_callbacks* all() {
    static const nghttp2_session_callbacks* const made = [] {
      nghttp2_session_callbacks* callbacks = nullptr;
      nghttp2_session_callbacks_new(&callbacks);
      nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
      nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
      nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
      nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
      nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
      return callbacks;
    }();
    return made;
  }
};

Session::Session(const Methods& methods,
                 Call::Executor executor,
                 std::string client,
                 std::function<void()> on_output,
                 SessionOptions served)
    : options_(std::move(served)),
      connection_{methods,
                  std::move(executor),
                  std::make_shared<const ClientInfo>(
                      ClientInfo{std::move(client), options_.address, options_.certificate_name}),
                  std::move(on_output),
                  [this] { admit_requests(); }} {
  nghttp2_session_server_new2(&connection_.session, Callbacks::all(), this, options());
  announce_streams();
  nghttp2_session_set_local_window_size(
      connection_.session, NGHTTP2_FLAG_NONE, 0, kConnectionWindow);
}

Session::~Session() {
  while (!exchanges_.empty())
    close(exchanges_.begin()->first);
  nghttp2_session_del(connection_.session);
}

// NOLINTNEXTLINE(readability-make-member-function-const): it changes what nghttp2 holds for it
bool Session::receive(std::span<const std::uint8_t> bytes) {
  return nghttp2_session_mem_recv(connection_.session, bytes.data(), bytes.size()) >= 0;
}

void Session::produce(std::vector<std::uint8_t>& out, std::size_t limit) {
  if (is_silent()) return;
  connection_.inflated_bytes = 0;
  for (const std::int32_t id : std::exchange(connection_.yielded, {}))
    exchanges_.at(id)->advance();
  raise_stream_limit();
  admit_requests();
  const std::uint8_t* bytes = nullptr;
  while (out.size() < limit) {
    const ssize_t count = nghttp2_session_mem_send(connection_.session, &bytes);
    if (count <= 0) break;
    out.insert(out.end(), bytes, bytes + count);
  }
  for (const std::int32_t id : std::exchange(connection_.writable, {})) {
    if (const auto found = exchanges_.find(id); found != exchanges_.end())
      found->second->on_writable();
  }
  if (connection_.unread_bytes > 0) return;
  for (const std::int32_t id : std::exchange(connection_.parked, {}))
    exchanges_.at(id)->advance();
}

void Session::admit_requests() {
  while (const auto admitted = connection_.budget.admit_next())
    exchanges_.at(*admitted)->advance();
}

/// The limit rises in steps, so that most connections never need a second SETTINGS frame. It never
/// falls: nghttp2 ends a connection whose client opens a stream just as a lower limit takes effect.
void Session::raise_stream_limit() {
  const std::size_t step = std::max(1U, connection_.methods.connection_rules().max_calls / 4);
  if (connection_.waiting_calls < extra_streams_ + step) return;
  extra_streams_ = connection_.waiting_calls;
  announce_streams();
}

// NOLINTNEXTLINE(readability-make-member-function-const): as receive()
void Session::announce_streams() {
  const std::uint64_t streams =
      std::min<std::uint64_t>(connection_.methods.connection_rules().max_calls + extra_streams_,
                              std::numeric_limits<std::uint32_t>::max());
  const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
                                       static_cast<std::uint32_t>(streams)};
  nghttp2_submit_settings(connection_.session, NGHTTP2_FLAG_NONE, &setting, 1);
}

bool Session::is_over() const {
  return is_refused_ || (nghttp2_session_want_read(connection_.session) == 0 &&
                         nghttp2_session_want_write(connection_.session) == 0);
}

void Session::release_calls() {
  if (!std::exchange(options_.holds_calls, false)) return;
  for (const auto& [id, call] : std::exchange(held_, {})) {
    call->start();
    call->advance();
  }
  connection_.on_output();
}

void Session::drain(const Status& why) {
  if (draining_) return;
  draining_ = why;
  for (const auto& [id, exchange] : exchanges_)
    exchange->drain(why);
  nghttp2_submit_shutdown_notice(connection_.session);
  ping();  // the answer comes after all that the client sent before it knew
}

void Session::refuse_new_calls() {
  if (std::exchange(refuses_new_calls_, true)) return;
  const std::int32_t last = nghttp2_session_get_last_proc_stream_id(connection_.session);
  nghttp2_submit_goaway(connection_.session, NGHTTP2_FLAG_NONE, last, NGHTTP2_NO_ERROR, nullptr, 0);
  connection_.on_output();
}

// NOLINTNEXTLINE(readability-make-member-function-const): as receive()
void Session::ping() {
  nghttp2_submit_ping(connection_.session, NGHTTP2_FLAG_NONE, nullptr);
  connection_.on_output();
}

void Session::on_ping(bool is_answer) {
  if (is_answer) {
    if (draining_) refuse_new_calls();
    return;
  }
  const auto now = options_.now();
  const auto before = std::exchange(last_ping_, now);
  const bool is_too_soon =
      before && now - *before < connection_.methods.connection_rules().min_client_ping_interval;
  if (!is_too_soon || ++ping_strikes_ <= kMaxPingStrikes) return;
  is_refused_ = true;
  nghttp2_submit_goaway(connection_.session,
                        NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(connection_.session),
                        NGHTTP2_ENHANCE_YOUR_CALM,
                        reinterpret_cast<const std::uint8_t*>(kTooManyPings.data()),
                        kTooManyPings.size());
}

void Session::tick() {
  const auto now = options_.now();
  for (const auto& [id, exchange] : exchanges_)
    exchange->tick(now);
}

void Session::open(std::int32_t id) {
  held_head_.release();
  const bool is_plain = options_.plain.serve && !(options_.offers_grpc && head_.is_grpc);
  if (!is_plain && is_for_another_member()) return turn_away(id);
  has_plain_request_ |= is_plain;
  std::shared_ptr<Exchange> exchange =
      is_plain ? std::make_shared<PlainRequest>(
                     connection_, id, std::exchange(head_, {}), options_.plain)
               : open_call(id);
  if (draining_) exchange->drain(*draining_);
  nghttp2_session_set_stream_user_data(connection_.session, id, exchange.get());
  exchanges_.emplace(id, std::move(exchange));
}

bool Session::is_for_another_member() const {
  if (!connection_.methods.is_out_of_service()) return false;
  const Method* method = connection_.methods.find(head_.path);
  return method != nullptr && method->needs_service;
}

/// gRPC's libraries repeat a refused call, even a write. The GOAWAY comes first, so that they do it
/// on another connection.
void Session::turn_away(std::int32_t id) {
  drain({StatusCode::unavailable, "kvstore: this member is out of service until it is repaired"});
  nghttp2_submit_rst_stream(connection_.session, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
}

std::shared_ptr<Exchange> Session::open_call(std::int32_t id) {
  auto call = std::make_shared<Http2Call>(connection_, id, head_, options_.now());
  if (options_.holds_calls) {
    held_.emplace(id, call.get());
  } else {
    call->start();
  }
  return call;
}

void Session::close(std::int32_t id) {
  held_.erase(id);
  if (const auto closed = exchanges_.extract(id)) closed.mapped()->close();
}

}  // namespace kvstore::http2
