// Both ends of a TLS connection on the loopback interface.
#pragma once

#include <chrono>
#include <optional>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>
#include <catch2/catch.hpp>

#include "raftkit/stream.hpp"

#include "support/temporary_directory.hpp"

namespace raftkit::tls {

/// What both sides say of one handshake.
struct Outcome {
  std::optional<Error> port;
  std::optional<Error> caller;
};

class Meeting {
 public:
  /// A certificate that only its own file vouches for.
  [[nodiscard]] TlsOptions own(const std::string& name,
                               std::vector<std::string> hosts = {"127.0.0.1"}) const {
    return with_own_certificate({}, directory_ / name, hosts, 1).value();
  }

  static std::shared_ptr<Tls> open(const TlsOptions& options) {
    return Tls::open(options, null_log_sink()).value();
  }

  Outcome shake_hands(Tls& port, Tls& caller, const std::string& host = "127.0.0.1") {
    boost::asio::ip::tcp::acceptor acceptor(
        io_, boost::asio::ip::tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0));
    boost::asio::ip::tcp::socket calling(io_);
    calling.connect(acceptor.local_endpoint());
    accepted.emplace(port.accepted(acceptor.accept()));
    opened.emplace(caller.opened(std::move(calling), host));
    if (prefers_http2) accepted->prefer_http2();
    Outcome outcome;
    // As its owner would: the other side must not wait for ever.
    accepted->async_handshake([&](const Result<void>& done) {
      if (!done) outcome.port = done.error();
      if (!done) accepted->close();
    });
    opened->async_handshake([&](const Result<void>& done) {
      if (!done) outcome.caller = done.error();
      if (!done) opened->close();
    });
    run();
    return outcome;
  }

  void connect(TlsVersion version = TlsVersion::tls_1_3) {
    TlsOptions options = own("both");
    options.max_version = version;
    const Outcome outcome = shake_hands(*open(options), *open(options));
    REQUIRE_FALSE((outcome.port || outcome.caller));
  }

  void run() {
    io_.restart();
    io_.run_for(std::chrono::seconds(10));
  }

 private:
  test::TemporaryDirectory directory_;
  boost::asio::io_context io_;

 public:
  bool prefers_http2 = false;
  std::optional<Stream> accepted;
  std::optional<Stream> opened;
};

inline bool mentions(const std::optional<Error>& error, const std::string& part) {
  return error && error->message().find(part) != std::string::npos;
}

}  // namespace raftkit::tls
