#include "bench/http2_client.hpp"

#include <algorithm>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/write.hpp>

namespace raftkit::bench {

namespace {

constexpr std::size_t kPrefixBytes = 5;  // of a message: not compressed, and its length
constexpr std::int32_t kWindowBytes = 1 << 30;

std::uint32_t length_in(std::string_view prefix) {
  std::uint32_t length = 0;
  for (const char byte : prefix.substr(1, 4))
    length = length << 8 | static_cast<unsigned char>(byte);
  return length;
}

/// The bytes must live until the request is sent.
nghttp2_nv field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string_view text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

constexpr std::string_view kEncrypted = "https://";

std::string without_scheme(const std::string& endpoint) {
  return endpoint.starts_with(kEncrypted) ? endpoint.substr(kEncrypted.size()) : endpoint;
}

boost::asio::ip::tcp::socket connect(boost::asio::io_context& io,
                                     const std::string& place,
                                     const std::string& source) {
  const std::size_t colon = place.rfind(':');
  if (colon == std::string::npos) throw std::invalid_argument(place);
  boost::asio::ip::tcp::resolver resolver(io);
  boost::asio::ip::tcp::socket socket(io);
  const std::string host = place.substr(0, colon);
  const std::string port = place.substr(colon + 1);
  if (source.empty()) {
    boost::asio::connect(socket, resolver.resolve(host, port));
  } else {
    const boost::asio::ip::tcp::endpoint local(boost::asio::ip::make_address(source), 0);
    socket.open(local.protocol());
    socket.bind(local);
    socket.connect(*resolver.resolve(local.protocol(), host, port).begin());
  }
  socket.set_option(boost::asio::ip::tcp::no_delay(true));
  return socket;
}

void check(int outcome) {
  if (outcome < 0) throw std::runtime_error(nghttp2_strerror(outcome));
}

}  // namespace

std::string framed(const google::protobuf::MessageLite& message) {
  const std::size_t size = message.ByteSizeLong();
  std::string bytes(kPrefixBytes + size, '\0');
  for (std::size_t i = 0; i < 4; ++i)
    bytes[kPrefixBytes - 1 - i] = static_cast<char>(size >> (8 * i));
  message.SerializeWithCachedSizesToArray(
      reinterpret_cast<std::uint8_t*>(bytes.data() + kPrefixBytes));
  return bytes;
}

struct Connection::Callbacks {
  static Call* call(nghttp2_session* session, std::int32_t id) {
    return static_cast<Call*>(nghttp2_session_get_stream_user_data(session, id));
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_header(nghttp2_session* session,
                       const nghttp2_frame* frame,
                       const std::uint8_t* name,
                       std::size_t name_size,
                       const std::uint8_t* value,
                       std::size_t value_size,
                       std::uint8_t /*flags*/,
                       void* /*user*/) {
    Call* found = call(session, frame->hd.stream_id);
    if (found == nullptr) return 0;
    if (text(name, name_size) == "grpc-status") found->status_ = text(value, value_size);
    if (text(name, name_size) == "grpc-message") found->text_ = text(value, value_size);
    return 0;
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_data(nghttp2_session* session,
                     std::uint8_t /*flags*/,
                     std::int32_t id,
                     const std::uint8_t* bytes,
                     std::size_t size,
                     void* /*user*/) {
    Call* found = call(session, id);
    if (found == nullptr) return 0;
    std::string& incoming = found->incoming_;
    incoming += text(bytes, size);
    std::size_t taken = 0;
    while (incoming.size() - taken >= kPrefixBytes) {
      const std::string_view rest = std::string_view(incoming).substr(taken);
      const std::size_t length = length_in(rest);
      if (rest.size() < kPrefixBytes + length) break;
      found->received(rest.substr(kPrefixBytes, length));
      taken += kPrefixBytes + length;
    }
    incoming.erase(0, taken);
    return 0;
  }

  static int on_close(nghttp2_session* session,
                      std::int32_t id,
                      std::uint32_t error,
                      void* /*user*/) {
    Call* found = call(session, id);
    if (found == nullptr) return 0;
    const std::string status = std::exchange(found->status_, "");
    std::string failure = std::exchange(found->text_, "");
    if (status == "0") failure.clear();
    if (status.empty()) failure = nghttp2_http2_strerror(error);
    found->incoming_.clear();
    found->ended(failure);
    return 0;
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static ssize_t on_send(nghttp2_session* session,
                         std::int32_t id,
                         std::uint8_t* buffer,
                         std::size_t size,
                         std::uint32_t* flags,
                         nghttp2_data_source* /*source*/,
                         void* /*user*/) {
    Call* found = call(session, id);
    const std::size_t count = std::min(size, found->outgoing_.size() - found->sent_);
    std::copy_n(found->outgoing_.data() + found->sent_, count, buffer);
    found->sent_ += count;
    if (found->sent_ < found->outgoing_.size()) return static_cast<ssize_t>(count);
    if (found->is_last_) *flags = NGHTTP2_DATA_FLAG_EOF;
    if (count == 0 && !found->is_last_) return NGHTTP2_ERR_DEFERRED;
    return static_cast<ssize_t>(count);
  }
};

Connection::Connection(boost::asio::io_context& io,
                       const std::string& endpoint,
                       const std::string& source)
    : authority_(without_scheme(endpoint)), stream_(connect(io, authority_, source)) {
  if (authority_ != endpoint) encrypt(io);

  nghttp2_session_callbacks* callbacks = nullptr;
  check(nghttp2_session_callbacks_new(&callbacks));
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  const int made = nghttp2_session_client_new(&session_, callbacks, this);
  nghttp2_session_callbacks_del(callbacks);
  check(made);
  const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes};
  check(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1));
  check(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindowBytes));
  flush();
  read();
}

void Connection::encrypt(boost::asio::io_context& io) {
  TlsOptions options;
  options.trusts_any_server = true;
  options.protocol = "h2";
  const auto tls = Tls::open(options, null_log_sink()).value();
  stream_ = Stream(tls->opened(std::move(stream_.lowest_layer()), authority_));
  std::optional<Result<void>> done;
  stream_.async_handshake([&](Result<void> outcome) { done = std::move(outcome); });
  while (!done)
    io.run_one();
  io.restart();  // nothing else was under way, which has stopped it
  if (!*done) throw std::runtime_error(done->error().message());
}

Connection::~Connection() {
  nghttp2_session_del(session_);
}

void Connection::begin(Call& call, std::string_view path, std::string message, bool is_last) {
  call.outgoing_ = std::move(message);
  call.sent_ = 0;
  call.is_last_ = is_last;
  const std::array fields = {field(":method", "POST"),
                             field(":scheme", "http"),
                             field(":path", path),
                             field(":authority", authority_),
                             field("te", "trailers"),
                             field("content-type", "application/grpc"),
                             field("token", token_)};
  const std::size_t count = fields.size() - (token_.empty() ? 1 : 0);
  nghttp2_data_provider body = {};
  body.read_callback = Callbacks::on_send;
  call.id_ = nghttp2_submit_request(session_, nullptr, fields.data(), count, &body, &call);
  check(call.id_);
}

void Connection::send(Call& call, std::string message) {
  call.outgoing_ = std::move(message);
  call.sent_ = 0;
  check(nghttp2_session_resume_data(session_, call.id_));
}

void Connection::cancel(Call& call) {
  check(nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.id_, NGHTTP2_CANCEL));
}

void Connection::flush() {
  const std::uint8_t* bytes = nullptr;
  for (ssize_t size = 0; (size = nghttp2_session_mem_send(session_, &bytes)) != 0;) {
    check(static_cast<int>(size));
    waiting_ += text(bytes, static_cast<std::size_t>(size));
  }
  write();
}

void Connection::write() {
  if (is_writing_ || waiting_.empty()) return;
  is_writing_ = true;
  const auto bytes = std::make_shared<const std::string>(std::exchange(waiting_, ""));
  boost::asio::async_write(stream_,
                           boost::asio::buffer(*bytes),
                           [this, bytes](boost::system::error_code code, std::size_t /*size*/) {
                             if (code) return;  // read() tells
                             is_writing_ = false;
                             write();
                           });
}

void Connection::read() {
  stream_.async_read_some(
      boost::asio::buffer(received_), [this](boost::system::error_code code, std::size_t size) {
        if (code == boost::asio::error::operation_aborted) return;
        if (code) throw std::runtime_error("lost the connection: " + code.message());
        const auto* bytes = reinterpret_cast<const std::uint8_t*>(received_.data());
        const ssize_t taken = nghttp2_session_mem_recv(session_, bytes, size);
        check(static_cast<int>(taken));
        flush();
        read();
      });
}

}  // namespace raftkit::bench
