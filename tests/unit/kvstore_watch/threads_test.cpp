// Writers, readers of the history and clients at the same time.
#include <atomic>
#include <thread>

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <catch2/catch.hpp>

#include "watching.hpp"

namespace kvstore::test {

namespace {

constexpr int kRevisions = 3000;

/// Takes everything on a thread of its own, and rests between; opens its stream anew now and then.
class Reader {
 public:
  Reader(Dispatcher& dispatcher, std::int64_t lasts_for)
      : dispatcher_(dispatcher), lasts_for_(lasts_for), thread_([this] { run(); }) {}

  void join() { thread_.join(); }
  [[nodiscard]] bool is_right() const { return is_right_; }

 private:
  void run() {
    while (next_ <= kRevisions + 1) {
      std::atomic<bool> is_ready = false;
      const auto stream = dispatcher_.open([&] { is_ready = true; });
      WatchRequest request;
      *request.mutable_create_request() = watch_of("k", "l", next_);
      stream->receive(request);
      const auto end = next_ + lasts_for_;
      while (next_ <= std::min<std::int64_t>(end, kRevisions + 1)) {
        if (const auto message = stream->take()) {
          hear(*message->bytes + (message->tail == nullptr ? "" : *message->tail));
        } else {
          while (!is_ready.exchange(false))
            std::this_thread::yield();
        }
      }
      stream->close();
    }
  }
  void hear(const std::string& message) {
    WatchResponse response;
    is_right_ = response.ParseFromString(message) && is_right_;
    for (const auto& event : response.events())
      is_right_ = event.kv().mod_revision() == next_++ && is_right_;
  }

  Dispatcher& dispatcher_;
  std::int64_t lasts_for_;  // each of its streams, in revisions
  std::int64_t next_ = 2;
  bool is_right_ = true;
  std::thread thread_;
};

}  // namespace

TEST_CASE("Clients that come and go beside a busy writer miss nothing and get nothing twice",
          "[watch][threads]") {
  Machine machine;
  boost::asio::thread_pool pool(2);
  Reads unused;
  DispatcherOptions options = options_for(unused);
  options.run = [&](std::function<void()> read) { boost::asio::post(pool, std::move(read)); };
  options.held_bytes_per_stream = 2000;
  auto dispatcher = std::make_unique<Dispatcher>(*machine, options);

  std::vector<std::unique_ptr<Reader>> readers;
  for (const std::int64_t lasts_for : {200, 400, 600, 800, 1000, 1200})
    readers.emplace_back(std::make_unique<Reader>(*dispatcher, lasts_for));
  for (int i = 0; i < kRevisions; ++i) {
    must(machine.put("k" + std::to_string(i % 10), "v"));
    dispatcher->tick(std::chrono::steady_clock::time_point(std::chrono::seconds(i)));
  }
  for (const auto& each : readers) {
    each->join();
    CHECK(each->is_right());
  }
  dispatcher.reset();
  pool.join();
}

}  // namespace kvstore::test
