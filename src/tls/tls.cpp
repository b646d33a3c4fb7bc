// The implementation of Tls: makes channels, and decides when the files are checked.
#include <chrono>
#include <optional>

#include <boost/asio/steady_timer.hpp>

#include "raftkit/stream.hpp"

#include "tls/channel.hpp"
#include "tls/credential_store.hpp"

namespace raftkit {

namespace tls {

namespace {

using Clock = std::chrono::steady_clock;
using Socket = boost::asio::ip::tcp::socket;

/// How soon new connections use a new certificate.
constexpr std::chrono::seconds kLookInterval{1};
/// How soon the log and the metrics show it, or an expiry, if there is no new connection.
constexpr std::chrono::seconds kCheckInterval{5};

WallTime wall_clock_now() {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

class Settings final : public Tls, public std::enable_shared_from_this<Settings> {
 public:
  Settings(const TlsOptions& options, std::shared_ptr<LogSink> log)
      : store_(options, std::move(log)) {}

  Result<void> read() { return store_.open(wall_clock_now()); }

  std::shared_ptr<Channel> accepted(Socket socket) override {
    return std::make_shared<Channel>(std::move(socket), fresh_credentials());
  }
  std::shared_ptr<Channel> opened(Socket socket, const std::string& host) override {
    return std::make_shared<Channel>(std::move(socket), fresh_credentials(), host);
  }

  void start_checks(const boost::asio::any_io_executor& executor) override {
    if (store_.current() == nullptr) return;  // there are no files
    timer_.emplace(executor);
    await_check();
  }
  void stop_checks() override { timer_.reset(); }

 private:
  const Credentials& fresh_credentials() {
    // Of the defaults alone, which name no file that could be unusable.
    if (store_.current() == nullptr) (void)read();
    if (const auto now = Clock::now(); now >= next_look_) {
      next_look_ = now + kLookInterval;
      store_.refresh(wall_clock_now());
    }
    return *store_.current();
  }

  void await_check() {
    timer_->expires_after(kCheckInterval);
    timer_->async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
      if (cancelled) return;
      const auto self = weak.lock();
      if (self == nullptr || !self->timer_) return;
      self->store_.refresh(wall_clock_now());
      self->await_check();
    });
  }

  CredentialStore store_;
  Clock::time_point next_look_ = Clock::now() + kLookInterval;
  std::optional<boost::asio::steady_timer> timer_;
};

bool has_defaults_only(TlsOptions options) {
  options.expiry_sink = nullptr;
  return options == TlsOptions{};
}

}  // namespace

}  // namespace tls

Result<std::shared_ptr<Tls>> Tls::open(const TlsOptions& options, std::shared_ptr<LogSink> log) {
  const auto settings = std::make_shared<tls::Settings>(options, std::move(log));
  if (tls::has_defaults_only(options)) return std::shared_ptr<Tls>(settings);  // most need none
  if (auto done = settings->read(); !done) return done.error();
  return std::shared_ptr<Tls>(settings);
}

}  // namespace raftkit
