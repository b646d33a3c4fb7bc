// What a client sends to kvstore's gRPC port, after the words that every HTTP/2 connection begins
// with: each call that was begun is ended, however the connection goes.
#include <array>
#include <nghttp2/nghttp2.h>
#include <string_view>

#include "fuzz/target.hpp"
#include "grpc/session.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using kvstore::Call;
using kvstore::Methods;
using kvstore::StreamHandler;

constexpr std::string_view kBegin = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr std::size_t kMaxOutput = std::size_t{1} << 20;

/// Sends each message back.
class Echo final : public StreamHandler {
 public:
  Echo(Call& call, int& open) : call_(call), open_(open) { ++open_; }
  Echo(const Echo&) = delete;
  Echo& operator=(const Echo&) = delete;
  Echo(Echo&&) = delete;
  Echo& operator=(Echo&&) = delete;
  ~Echo() override { --open_; }

  void receive(std::string_view message) override {
    const auto copy = std::make_shared<const std::string>(message);
    call_.send(*copy, copy);
  }
  void receive_end() override { call_.finish({}); }

 private:
  Call& call_;
  int& open_;
};

Methods make_methods(int& open) {
  Methods methods;
  methods.add("/a",
              kvstore::Rule::anyone,
              {.answer = [](const std::shared_ptr<Call>& call, std::string_view message) {
                const auto copy = std::make_shared<const std::string>(message);
                call->send(*copy, copy);
                call->finish({});
              }});
  methods.add("/b", kvstore::Rule::anyone, {.open = [&open](Call& call) {
                return std::make_unique<Echo>(call, open);
              }});
  return methods;
}

nghttp2_nv field(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// All that a client of nghttp2's sends to call `path` once.
std::string call_to(std::string_view path) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_session_callbacks_new(&callbacks);
  nghttp2_session* session = nullptr;
  nghttp2_session_client_new(&session, callbacks, nullptr);
  nghttp2_session_callbacks_del(callbacks);
  const std::array fields = {field(":method", "POST"),
                             field(":scheme", "http"),
                             field(":path", path),
                             field("content-type", "application/grpc"),
                             field("grpc-timeout", "5S")};
  std::string_view message("\0\0\0\0\1x", 6);
  nghttp2_data_provider source{};
  source.source.ptr = &message;
  // NOLINTNEXTLINE(readability-function-size): nghttp2's signature
  source.read_callback = [](nghttp2_session* /*session*/,
                            std::int32_t /*id*/,
                            std::uint8_t* frame,
                            std::size_t /*size*/,
                            std::uint32_t* flags,
                            nghttp2_data_source* from,
                            void* /*user*/) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(static_cast<std::string_view*>(from->ptr)->copy(
        reinterpret_cast<char*>(frame), std::string_view::npos));
  };
  nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0);
  nghttp2_submit_request(session, nullptr, fields.data(), fields.size(), &source, nullptr);
  std::string all;
  const std::uint8_t* bytes = nullptr;
  for (ssize_t count = 0; (count = nghttp2_session_mem_send(session, &bytes)) > 0;)
    all.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(count));
  nghttp2_session_del(session);
  return all.substr(kBegin.size());
}

}  // namespace

std::vector<std::string> examples() {
  return {call_to("/a"), call_to("/b"), call_to("/c")};
}

}  // namespace raftkit::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace raftkit::fuzz;  // NOLINT(google-build-using-namespace): this is a program
  int open = 0;
  const Methods methods = make_methods(open);
  boost::asio::io_context io;
  std::size_t produced = 0;
  {
    kvstore::http2::Session session(methods, io.get_executor(), "1", [] {});
    const auto* begin = reinterpret_cast<const std::uint8_t*>(kBegin.data());
    bool goes_on = session.receive({begin, kBegin.size()});
    // In two pieces, cut where the input says.
    const std::size_t cut = size == 0 ? 0 : data[0] % size;
    for (const auto piece : {std::span(data, cut), std::span(data + cut, size - cut)}) {
      goes_on = goes_on && session.receive(piece);
      std::vector<std::uint8_t> out;
      session.produce(out, kMaxOutput);
      produced += out.size();
    }
  }
  raftkit::testing::require(open == 0, open, " streams were not ended");
  raftkit::testing::require(produced < 2 * kMaxOutput, "answers of ", produced, " bytes");
  return 0;
}
