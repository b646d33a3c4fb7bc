#include "client.hpp"

#include <algorithm>

namespace kvstore::test {

namespace {

constexpr std::uint32_t kWindow = 1 << 24;

nghttp2_nv field(const std::pair<std::string, std::string>& from) {
  const auto bytes = [](const std::string& text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(from.first),
          bytes(from.second),
          from.first.size(),
          from.second.size(),
          NGHTTP2_NV_FLAG_NONE};
}

http2::SessionOptions with_clock(http2::SessionOptions options,
                                 const http2::Clock::time_point& now) {
  options.now = [&now] { return now; };
  return options;
}

}  // namespace

std::string framed(std::string_view message, bool is_compressed) {
  std::string bytes(http2::kPrefixBytes, '\0');
  bytes[0] = is_compressed ? 1 : 0;
  for (std::size_t i = 1; i < bytes.size(); ++i)
    bytes[i] = static_cast<char>(message.size() >> (8 * (bytes.size() - 1 - i)));
  return bytes.append(message);
}

std::string Client::Answer::status() const {
  const auto found = fields.find("grpc-status");
  return found == fields.end() ? "" : found->second;
}
std::string Client::Answer::text() const {
  const auto found = fields.find("grpc-message");
  return found == fields.end() ? "" : found->second;
}

struct Client::Callbacks {
  static Client& self(void* user) { return *static_cast<Client*>(user); }

  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_header(nghttp2_session* /*session*/,
                       const nghttp2_frame* frame,
                       const std::uint8_t* name,
                       std::size_t name_size,
                       const std::uint8_t* value,
                       std::size_t value_size,
                       std::uint8_t /*flags*/,
                       void* user) {
    self(user).answers_[frame->hd.stream_id].fields.emplace(
        std::string(reinterpret_cast<const char*>(name), name_size),
        std::string(reinterpret_cast<const char*>(value), value_size));
    return 0;
  }
  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static int on_data(nghttp2_session* /*session*/,
                     std::uint8_t /*flags*/,
                     std::int32_t id,
                     const std::uint8_t* bytes,
                     std::size_t size,
                     void* user) {
    self(user).answers_[id].bytes.append(reinterpret_cast<const char*>(bytes), size);
    return 0;
  }
  static int on_frame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type != NGHTTP2_GOAWAY) return 0;
    const auto* why = reinterpret_cast<const char*>(frame->goaway.opaque_data);
    self(user).goaway_ = std::to_string(frame->goaway.error_code) + " " +
                         std::string(why, frame->goaway.opaque_data_len);
    return 0;
  }
  static int on_close(nghttp2_session* /*session*/,
                      std::int32_t id,
                      std::uint32_t error,
                      void* user) {
    self(user).answers_[id].is_closed = true;
    self(user).answers_[id].error = error;
    return 0;
  }
  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  static ssize_t read(nghttp2_session* /*session*/,
                      std::int32_t /*id*/,
                      std::uint8_t* frame,
                      std::size_t size,
                      std::uint32_t* flags,
                      nghttp2_data_source* source,
                      void* /*user*/) {
    Body& body = *static_cast<Body*>(source->ptr);
    const std::size_t count = std::min(size, body.bytes.size());
    std::copy_n(body.bytes.begin(), count, frame);
    body.bytes.erase(0, count);
    if (body.bytes.empty() && body.is_last) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (count == 0 && !body.is_last) return NGHTTP2_ERR_DEFERRED;
    return static_cast<ssize_t>(count);
  }
};

Client::Client(const Methods& methods, http2::SessionOptions options)
    : server(
          methods,
          io.get_executor(),
          "1",
          [this] { has_output = true; },
          with_clock(std::move(options), now)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
  nghttp2_option* option = nullptr;
  nghttp2_option_new(&option);
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_max_send_header_block_length(option, kWindow);
  nghttp2_session_client_new2(&session_, callbacks, this, option);
  nghttp2_option_del(option);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kWindow);
  set_window(kWindow);
}

Client::~Client() {
  nghttp2_session_del(session_);
}

std::int32_t Client::call(std::string_view path, const std::string& bytes, bool is_last) {
  return call(path, bytes, {}, is_last);
}

std::int32_t Client::call(std::string_view path,
                          const std::string& bytes,
                          const Fields& fields,
                          bool is_last) {
  std::map<std::string, std::string> all = {{":method", "POST"},
                                            {":scheme", "http"},
                                            {":path", std::string(path)},
                                            {":authority", "localhost"},
                                            {"content-type", "application/grpc"},
                                            {"te", "trailers"}};
  for (const auto& [name, value] : fields)
    all.erase(name);
  Fields kept(all.begin(), all.end());
  kept.insert(kept.end(), fields.begin(), fields.end());
  std::stable_partition(
      kept.begin(), kept.end(), [](const auto& pair) { return pair.first.starts_with(':'); });
  std::vector<nghttp2_nv> sent;
  std::transform(kept.begin(), kept.end(), std::back_inserter(sent), field);
  auto body = std::make_unique<Body>(Body{bytes, is_last});
  nghttp2_data_provider source{};
  source.source.ptr = body.get();
  source.read_callback = Callbacks::read;
  const std::int32_t id =
      nghttp2_submit_request(session_, nullptr, sent.data(), sent.size(), &source, nullptr);
  bodies_[id] = std::move(body);
  return id;
}

void Client::send(std::int32_t id, const std::string& bytes, bool is_last) {
  bodies_[id]->bytes += bytes;
  bodies_[id]->is_last = is_last;
  nghttp2_session_resume_data(session_, id);
}

void Client::cancel(std::int32_t id) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
}

void Client::ping() {
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
}

void Client::set_window(std::uint32_t bytes) {
  const nghttp2_settings_entry window{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, bytes};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
}

void Client::take(std::int32_t id, std::size_t bytes) {
  nghttp2_session_consume(session_, id, bytes);
}

void Client::send_all() {
  const std::uint8_t* bytes = nullptr;
  for (ssize_t sent = 0; (sent = nghttp2_session_mem_send(session_, &bytes)) > 0;)
    is_refused |= !server.receive({bytes, static_cast<std::size_t>(sent)});
}

void Client::run() {
  bool moves = true;
  while (moves) {
    const std::uint8_t* bytes = nullptr;
    const ssize_t sent = nghttp2_session_mem_send(session_, &bytes);
    if (sent > 0) is_refused |= !server.receive({bytes, static_cast<std::size_t>(sent)});
    io.restart();
    const std::size_t ran = io.poll();
    std::vector<std::uint8_t> out;
    has_output = false;
    server.produce(out, 1);
    nghttp2_session_mem_recv(session_, out.data(), out.size());
    received_bytes += out.size();
    moves = sent > 0 || ran > 0 || !out.empty() || has_output;
  }
}

}  // namespace kvstore::test
