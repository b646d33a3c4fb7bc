// The TLS session of one connection: OpenSSL on memory buffers, without a socket.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <boost/system/error_code.hpp>
#include <openssl/ssl.h>

#include "tls/certificate_verifier.hpp"
#include "tls/handles.hpp"

namespace raftkit::tls {

/// The maximum plaintext size of one TLS record.
inline constexpr std::size_t kRecordBytes = std::size_t{16} << 10;
/// The maximum plaintext size that one write accepts.
inline constexpr std::size_t kWriteBytes = 4 * kRecordBytes;
/// The maximum overhead of one TLS record with the cipher suites that raftkit offers.
inline constexpr std::size_t kOverheadOfRecord = 32;

/// Returns an upper bound on the encrypted size, provided that all records but the last are full.
[[nodiscard]] constexpr std::size_t encrypted_size(std::size_t bytes) {
  return bytes + (bytes / kRecordBytes + 1) * kOverheadOfRecord;
}

/// The session never blocks. After each step the caller sends output(). Owner: its Channel.
class Session {
 public:
  struct Outcome {
    boost::system::error_code failed;
    std::size_t count = 0;
  };
  /// A step is empty if all input is consumed. The caller then repeats it with more input.
  using Step = std::optional<Outcome>;

  /// Installs the callbacks by which the sessions of `context` build chains and choose a protocol.
  static void prepare(SSL_CTX& context);

  /// Creates the server side of a connection.
  Session(SSL_CTX& context, std::shared_ptr<const Rules> rules);
  /// Creates the client side of a connection to `host`. The server's certificate must match `host`.
  Session(SSL_CTX& context, std::shared_ptr<const Rules> rules, const std::string& host);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;
  Session(Session&&) = delete;
  Session& operator=(Session&&) = delete;
  ~Session() = default;

  /// See Stream::prefer_http2().
  void prefer_http2() { prefers_http2_ = true; }
  [[nodiscard]] Step shake_hands();
  /// Decrypts as many received records as fit, so that the reader can answer them together. An
  /// error that follows those records is returned by the next call. Errors: eof if the other side
  /// has closed the connection.
  [[nodiscard]] Step read(std::span<std::byte> room);
  /// Completes when read() would, but consumes no data.
  [[nodiscard]] Step peek();
  [[nodiscard]] boost::system::error_code write(std::span<const std::byte> bytes);
  /// Sends the close_notify alert. Call it at most once.
  void end();

  /// Returns whether a step can make progress without more data from the other side.
  [[nodiscard]] bool has_input() const;
  /// The caller receives into input_room() and passes the byte count to on_received(). Both may be
  /// called only while has_input() is false. The room is freed when its bytes are consumed.
  [[nodiscard]] std::span<std::byte> input_room();
  void on_received(std::size_t count);
  /// Returns the bytes to be sent. The caller removes the bytes that it has sent.
  [[nodiscard]] std::vector<std::byte>& output() { return output_; }

  [[nodiscard]] SSL* connection() const { return connection_.get(); }
  /// Returns why the other side's certificate was refused, or an empty string if it was not.
  [[nodiscard]] const std::string& why_refused() const { return verifier_.why_refused(); }

 private:
  struct Callbacks;
  using Input = std::array<std::byte, encrypted_size(kWriteBytes)>;

  /// Runs `call`, which wraps an OpenSSL function that returns 1 on success.
  template <class Call>
  Step attempt(const Call& call);

  CertificateVerifier verifier_;
  bool prefers_http2_ = false;
  std::unique_ptr<Input> input_;
  std::span<const std::byte> unread_;  ///< of input_
  std::vector<std::byte> output_;
  boost::system::error_code failure_;  ///< once set, OpenSSL must not be called
  std::unique_ptr<SSL, Free<SSL_free>> connection_;
};

}  // namespace raftkit::tls
