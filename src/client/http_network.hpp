// The connections of a client to the hosts' client ports.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <memory>

#include "client/network.hpp"
#include "transport/http/http_call.hpp"

namespace raftkit::client {

/// Each request has a connection to itself, which a later one uses again. Owner: the executor's
/// thread.
class HttpNetwork final : public Network {
 public:
  /// `tls` is for the https URLs, and may be null.
  HttpNetwork(boost::asio::any_io_executor executor, std::shared_ptr<Tls> tls)
      : executor_(std::move(executor)), tls_(std::move(tls)) {}

  void post(const std::string& url,
            const Bytes& body,
            std::chrono::milliseconds timeout,
            Lane lane,
            OnResponse done) override;
  void after(std::chrono::milliseconds pause, std::function<void()> then) override;
  [[nodiscard]] std::chrono::steady_clock::time_point now() const override {
    return std::chrono::steady_clock::now();
  }
  [[nodiscard]] boost::asio::any_io_executor executor() override { return executor_; }

  /// Ends all requests and pauses, now and from now on, so that the executor runs out of work.
  void close();

 private:
  struct Waiting {
    Bytes body;
    std::chrono::milliseconds timeout;
    OnResponse done;
  };
  struct Running {
    std::shared_ptr<transport::HttpCall> call;
    OnResponse done;
  };
  struct Pool {
    std::deque<std::pair<std::chrono::steady_clock::time_point, Stream>> idle =
        {};  // the oldest first
    std::list<Running> running = {};
    std::deque<Waiting> waiting = {};
  };

  void start_waiting(const transport::Url& url, Lane lane, Pool& pool);
  void fail_waiting(Pool& pool, const Error& why);

  const boost::asio::any_io_executor executor_;
  const std::shared_ptr<Tls> tls_;
  transport::Resolver resolver_{executor_, {}};
  std::map<std::pair<std::string, Lane>, Pool> pools_;
  std::list<boost::asio::steady_timer> timers_;
  bool is_closed_ = false;
};

}  // namespace raftkit::client
