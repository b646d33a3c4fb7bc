// OpenSSL's part of one connection: bytes in, bytes out, no socket.
#pragma once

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

/// What goes into one record.
inline constexpr std::size_t kRecordBytes = std::size_t{16} << 10;
/// What one write takes.
inline constexpr std::size_t kWriteBytes = 4 * kRecordBytes;
/// At most, with the cipher suites that raftkit offers.
inline constexpr std::size_t kOverheadOfRecord = 32;

/// At most, if all records but the last are full.
[[nodiscard]] constexpr std::size_t encrypted_size(std::size_t bytes) {
  return bytes + (bytes / kRecordBytes + 1) * kOverheadOfRecord;
}

/// Never waits. After each step the caller sends output(). Owner: its Channel's.
class Engine {
 public:
  struct Outcome {
    boost::system::error_code failed;
    std::size_t count = 0;
  };
  /// Empty: all input is used up, and the step has to be repeated with more.
  using Step = std::optional<Outcome>;

  /// Installs the callbacks by which the engines of `context` build chains and choose a protocol.
  static void prepare(SSL_CTX& context);

  /// The server's side.
  Engine(SSL_CTX& context, std::shared_ptr<const Rules> rules);
  /// The client's side of a connection to `host`, whose certificate must be for it.
  Engine(SSL_CTX& context, std::shared_ptr<const Rules> rules, const std::string& host);
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;
  Engine(Engine&&) = delete;
  Engine& operator=(Engine&&) = delete;
  ~Engine() = default;

  /// As Stream's.
  void prefer_http2() { prefers_http2_ = true; }
  [[nodiscard]] Step shake_hands();
  /// Of all records that have arrived, so that the reader answers them together. An error behind
  /// them is for the next call. Errors: eof: the other side has ended.
  [[nodiscard]] Step read(std::span<std::byte> room);
  /// Ends as read() would, and takes nothing.
  [[nodiscard]] Step peek();
  [[nodiscard]] boost::system::error_code write(std::span<const std::byte> bytes);
  /// Tells the other side that nothing more comes. Once.
  void end();

  /// Whether a step can get further without more from the other side.
  [[nodiscard]] bool has_input() const;
  /// Only while !has_input(): where to receive, and how much has come.
  [[nodiscard]] std::span<std::byte> input_room();
  void on_received(std::size_t count);
  /// The caller removes what it sends.
  [[nodiscard]] std::vector<std::byte>& output() { return output_; }

  [[nodiscard]] SSL* connection() const { return connection_.get(); }
  /// Why the other side's certificate was refused; empty: it was not.
  [[nodiscard]] const std::string& why_refused() const { return verifier_.why_refused(); }

 private:
  struct Callbacks;

  /// `call` calls OpenSSL, which gives 1 for success.
  template <class Call>
  Step attempt(const Call& call);

  CertificateVerifier verifier_;
  bool prefers_http2_ = false;
  std::vector<std::byte> input_;
  std::span<const std::byte> unread_;  ///< of input_
  std::size_t large_reads_left_ = 0;   ///< until input_ shrinks
  std::vector<std::byte> output_;
  boost::system::error_code failure_;  ///< after which OpenSSL must not be called
  std::unique_ptr<SSL, Free<SSL_free>> connection_;
};

}  // namespace raftkit::tls
