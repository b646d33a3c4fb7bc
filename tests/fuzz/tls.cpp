// A TLS connection between a Channel and a Session, whose bytes the input delays, cuts, changes and
// adds to: each side reads only what the other has written, in order; without damage all of it
// arrives; and every operation of the Channel is completed, however the connection ends.
#include <algorithm>
#include <array>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>

#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "support/certificates.hpp"
#include "testing/check.hpp"
#include "tls/channel.hpp"

namespace raftkit::fuzz {

namespace {

using boost::system::error_code;
using testing::require;

enum class Move : std::uint8_t {
  settle,       ///< passes everything on, until both sides rest
  pass_some,    ///< of the bytes on their way to the Channel
  return_some,  ///< of the bytes on their way to the Session
  session_writes,
  channel_writes,
  change_room,  ///< of the Channel's reads; 0 makes it watch first
  update_keys,
  session_ends,
  channel_ends,
  change_byte,
  insert_bytes,
  count
};

constexpr std::size_t kMaxWriteBytes = 100'000;
constexpr int kMaxMoves = 40;

std::shared_ptr<tls::Credentials> make_credentials(TlsVersion version) {
  test::Pki pki;
  TlsOptions options = pki.showing(pki.make({.extensions = {{"subjectAltName", "DNS:a"}}}));
  options.trusted_ca_file = options.cert_file;
  options.trusts_any_server = false;
  options.protocol = "h2";
  options.max_version = version;
  return tls::read_credentials(options).value();
}

/// One direction of the plain text. Each byte tells its position.
struct Text {
  [[nodiscard]] std::string next(std::size_t size) const {
    std::string bytes(size, '\0');
    for (std::size_t at = 0; at < size; ++at)
      bytes[at] = byte_at(written + at);
    return bytes;
  }
  void on_read(std::string_view bytes) {
    const bool is_right =
        std::all_of(bytes.begin(), bytes.end(), [&](char byte) { return byte == byte_at(read++); });
    require(is_right, "byte ", read, " is not the one that was written");
  }
  static char byte_at(std::size_t position) { return static_cast<char>(position % 251); }

  std::size_t written = 0;
  std::size_t read = 0;
};

class Connection {
 public:
  Connection(tls::Credentials& credentials, bool is_channel_server) {
    std::array<int, 2> ends{};
    require(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()) == 0, "no sockets");
    wire_ = ends[0];
    const int small = 8192;  // so that writes are partial
    ::setsockopt(ends[1], SOL_SOCKET, SO_SNDBUF, &small, sizeof small);
    tls::Channel::Socket socket(io_, boost::asio::ip::tcp::v4(), ends[1]);
    if (is_channel_server) {
      channel_ = std::make_shared<tls::Channel>(std::move(socket), credentials);
      session_.emplace(*credentials.calls.native_handle(), credentials.rules, "a");
    } else {
      channel_ = std::make_shared<tls::Channel>(std::move(socket), credentials, "a");
      session_.emplace(*credentials.port.native_handle(), credentials.rules);
    }
    ++under_way_;
    channel_->async_handshake([this](const Result<void>& done) {
      --under_way_;
      has_channel_shaken_hands_ = may_write_ = done.has_value();
      if (done) read();
    });
    run();
  }

  void make(Move move, Input& input) {
    std::vector<std::byte>& output = session_->output();
    switch (move) {
      case Move::settle:
      case Move::count:
        return settle();
      case Move::pass_some:
        return (void)pass(input.number());
      case Move::return_some:
        return (void)give_back(input.number());
      case Move::session_writes:
        return write_at_session(input.below(tls::kWriteBytes + 1));
      case Move::channel_writes:
        return write_at_channel(input.below(kMaxWriteBytes), input.number());
      case Move::change_room:
        room_bytes_ = input.below(kMaxWriteBytes);
        return;
      case Move::update_keys:
        if (may_session_write_) SSL_key_update(session_->connection(), SSL_KEY_UPDATE_REQUESTED);
        return;
      case Move::session_ends:
        if (std::exchange(may_session_write_, false)) session_->end();
        return;
      case Move::channel_ends:
        if (!has_channel_shaken_hands_) return;
        has_channel_ended_ = true;
        channel_->end();
        return;
      case Move::change_byte:
        is_damaged_ = true;
        if (!output.empty()) output[input.below(output.size())] ^= std::byte{0x55};
        return;
      case Move::insert_bytes: {
        is_damaged_ = true;
        const auto at =
            output.begin() + static_cast<std::ptrdiff_t>(input.below(output.size() + 1));
        const auto bytes = bytes_of(input.text());
        output.insert(at, bytes.begin(), bytes.end());
      }
    }
  }

  void finish() {
    settle();
    if (!is_damaged_) {
      require(has_session_shaken_hands_, "the handshake has failed without damage");
      require(to_channel_.read == to_channel_.written, "the Channel has not read everything");
      require(to_session_.read == to_session_.written, "the Session has not read everything");
      const bool has_read_end =
          (SSL_get_shutdown(session_->connection()) & SSL_RECEIVED_SHUTDOWN) != 0;
      require(has_read_end == has_channel_ended_, "the Session is wrong about the Channel's end");
    }
    ::close(wire_);
    run();
    require(under_way_ == 0, under_way_, " operations were not completed");
    require(channel_.use_count() == 1, "the Channel keeps itself alive");
  }

 private:
  void settle() {
    run();
    while (pass(kMaxWriteBytes) + give_back(kMaxWriteBytes) > 0) {
    }
  }

  std::size_t pass(std::size_t most) {
    std::vector<std::byte>& output = session_->output();
    const auto sent = std::max<ssize_t>(
        0, ::send(wire_, output.data(), std::min(most, output.size()), MSG_NOSIGNAL));
    output.erase(output.begin(), output.begin() + sent);
    run();
    return static_cast<std::size_t>(sent);
  }

  std::size_t give_back(std::size_t most) {
    if (session_->has_input()) return 0;  // it has failed, or has read the end
    const auto room = session_->input_room();
    const auto count = static_cast<std::size_t>(
        std::max<ssize_t>(0, ::recv(wire_, room.data(), std::min(most, room.size()), 0)));
    session_->on_received(count);
    run();
    return count;
  }

  /// Both sides do all that they can.
  void run() {
    io_.restart();
    io_.poll();
    if (!has_session_shaken_hands_) {
      const tls::Session::Step step = session_->shake_hands();
      if (!step || step->failed) return;
      has_session_shaken_hands_ = may_session_write_ = true;
    }
    std::array<std::byte, 5000> room{};
    while (session_->has_input()) {
      const tls::Session::Step step = session_->read(room);
      require(step || !session_->has_input(), "the Session asks for input and has some left");
      if (!step || step->failed) return;
      to_session_.on_read(text_of(std::span(room).first(step->count)));
    }
  }

  void read() {
    ++under_way_;
    if (room_bytes_ == 0) {
      return channel_->watch([this] {
        --under_way_;
        room_bytes_ = tls::kRecordBytes;
        if (!channel_->has_ended()) read();
      });
    }
    room_.resize(room_bytes_);
    channel_->async_read(boost::asio::buffer(room_), [this](error_code failed, std::size_t count) {
      --under_way_;
      if (failed) return;
      require(count > 0, "a read has given neither bytes nor an error");
      to_channel_.on_read(std::string_view(room_).substr(0, count));
      read();
    });
  }

  void write_at_session(std::size_t size) {
    if (may_session_write_ && !session_->write(bytes_of(to_channel_.next(size))))
      to_channel_.written += size;
  }

  /// In two pieces.
  void write_at_channel(std::size_t size, std::size_t cut) {
    if (!std::exchange(may_write_, false)) return;
    sending_ = to_session_.next(size);
    const boost::asio::const_buffer all = boost::asio::buffer(sending_);
    ++under_way_;
    channel_->async_write({boost::asio::buffer(all, cut), all + cut},
                          [this](error_code failed, std::size_t count) {
                            --under_way_;
                            to_session_.written += count;
                            may_write_ = !failed;
                          });
  }

  boost::asio::io_context io_;
  int wire_ = -1;  ///< the Session's end of the sockets
  bool is_damaged_ = false;
  Text to_channel_;
  Text to_session_;

  std::optional<tls::Session> session_;
  bool has_session_shaken_hands_ = false;
  bool may_session_write_ = false;

  std::shared_ptr<tls::Channel> channel_;
  int under_way_ = 0;
  bool has_channel_shaken_hands_ = false;
  bool may_write_ = false;
  bool has_channel_ended_ = false;
  std::string sending_;
  std::size_t room_bytes_ = 1000;
  std::string room_;
};

}  // namespace

std::vector<std::string> examples() {
  const auto code = [](Move move) { return static_cast<std::uint8_t>(move); };
  std::vector<std::string> all;
  for (std::uint8_t kind = 0; kind < 4; ++kind) {
    Recipe talk;
    talk.byte(kind).byte(code(Move::pass_some)).number(7).byte(code(Move::settle));
    talk.byte(code(Move::session_writes)).number(20'000).byte(code(Move::change_room)).number(0);
    talk.byte(code(Move::pass_some)).number(17'000).byte(code(Move::update_keys));
    talk.byte(code(Move::channel_writes))
        .number(40'000)
        .number(9)
        .byte(code(Move::return_some))
        .number(100);
    talk.byte(code(Move::session_writes)).number(3);
    Recipe ending = talk;
    all.push_back(ending.byte(code(Move::channel_ends)).byte(code(Move::session_ends)));
    all.push_back(talk.byte(code(Move::change_byte)).number(10));
    all.push_back(Recipe()
                      .byte(kind)
                      .byte(code(Move::insert_bytes))
                      .number(0)
                      .text("GET / HTTP/1.1\r\n\r\n"));
  }
  return all;
}

}  // namespace raftkit::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace raftkit::fuzz;  // NOLINT(google-build-using-namespace): this is a program
  static const std::array credentials = {make_credentials(raftkit::TlsVersion::tls_1_2),
                                         make_credentials(raftkit::TlsVersion::tls_1_3)};
  Input input(data, size);
  const std::uint8_t kind = input.byte();
  Connection connection(*credentials.at(kind % 2), kind / 2 % 2 == 0);
  for (int moves = 0; moves < kMaxMoves && !input.is_empty(); ++moves)
    connection.make(static_cast<Move>(input.byte() % static_cast<std::uint8_t>(Move::count)),
                    input);
  connection.finish();
  return 0;
}
