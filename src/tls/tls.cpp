// The implementation of Tls: makes channels, and decides when the files are checked.
#include <chrono>
#include <optional>
#include <vector>

#include <boost/asio/post.hpp>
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
/// How soon a new CRL or CA bundle, the log and the metrics follow, if there is no new connection.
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
    return track(std::make_shared<Channel>(std::move(socket), fresh_credentials()));
  }
  std::shared_ptr<Channel> opened(Socket socket, const std::string& host) override {
    return track(std::make_shared<Channel>(std::move(socket), fresh_credentials(), host));
  }

  void start_checks(const boost::asio::any_io_executor& executor) override {
    if (store_.current() == nullptr) return;  // there are no files
    timer_.emplace(executor);
    await_check();
  }
  void stop_checks() override { timer_.reset(); }

 private:
  struct Tracked {
    std::weak_ptr<Channel> channel;
    boost::asio::any_io_executor executor;
  };

  std::shared_ptr<Channel> track(std::shared_ptr<Channel> channel) {
    if (channels_.size() == channels_.capacity()) {
      std::erase_if(channels_, [](const Tracked& each) { return each.channel.expired(); });
      channels_.reserve(2 * channels_.size());
    }
    channels_.push_back({channel, channel->socket().get_executor()});
    return channel;
  }

  void refresh() {
    const std::shared_ptr<const Rules> before = store_.current()->rules;
    store_.refresh(wall_clock_now());
    const std::shared_ptr<const Rules>& rules = store_.current()->rules;
    if (rules == before || (rules->crls == before->crls && rules->trusted == before->trusted))
      return;
    for (const Tracked& each : channels_) {
      if (each.channel.expired()) continue;
      boost::asio::post(each.executor, [weak = each.channel, rules] {
        if (const auto channel = weak.lock()) channel->review(rules);
      });
    }
  }

  const Credentials& fresh_credentials() {
    // Of the defaults alone, which name no file that could be unusable.
    if (store_.current() == nullptr) (void)read();
    if (const auto now = Clock::now(); now >= next_look_) {
      next_look_ = now + kLookInterval;
      refresh();
    }
    return *store_.current();
  }

  void await_check() {
    timer_->expires_after(kCheckInterval);
    timer_->async_wait([weak = weak_from_this()](boost::system::error_code cancelled) {
      if (cancelled) return;
      const auto self = weak.lock();
      if (self == nullptr || !self->timer_) return;
      self->refresh();
      self->await_check();
    });
  }

  CredentialStore store_;
  std::vector<Tracked> channels_;
  Clock::time_point next_look_ = Clock::now() + kLookInterval;
  std::optional<boost::asio::steady_timer> timer_;
};

bool has_defaults_only(TlsOptions options) {
  options.expiry_sink = nullptr;
  options.must_trust_itself = false;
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
