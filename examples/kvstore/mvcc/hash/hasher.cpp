#include "mvcc/hash/hasher.hpp"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <boost/asio/post.hpp>

#include "mvcc/db/block_cache.hpp"

namespace kvstore::mvcc {

using raftkit::Errc;
using raftkit::Result;
using Clock = std::chrono::steady_clock;

namespace {

// A few milliseconds of reading.
constexpr std::size_t kStepBytes = std::size_t{1} << 20;
constexpr int kRestFactor = 9;
constexpr std::chrono::milliseconds kLongestNap{50};  // stopping takes as long
// Each keeps a view, and with it what is overwritten or compacted meanwhile.
constexpr int kMostWaiting = 16;

}  // namespace

Hasher::~Hasher() {
  stop();
  pool_.join();
}

void Hasher::start(std::shared_ptr<const View> view, std::int64_t revision, Pace pace, Done done) {
  if (++waiting_ > kMostWaiting) {
    --waiting_;
    return done(Errc::overloaded);
  }
  boost::asio::post(pool_, [=, this, view = std::move(view), done = std::move(done)]() mutable {
    const auto hash = compute(std::move(view), revision, pace);
    --waiting_;
    done(hash);
  });
}

Result<std::uint32_t> Hasher::compute(std::shared_ptr<const View> view,
                                      std::int64_t revision,
                                      Pace pace) const {
  bypass_block_caches_on_this_thread();
  HistoryHash hash(std::move(view), revision);
  while (!is_stopping_) {
    const auto begin = Clock::now();
    const auto more = hash.step(kStepBytes);
    if (!more) return more.error();
    if (!*more) return hash.value();
    if (pace == Pace::full) continue;
    const auto end = Clock::now();
    const auto rested = end + kRestFactor * (end - begin);
    const auto may_rest = [this] { return !is_stopping_ && waiting_ == 1; };
    for (auto now = end; now < rested && may_rest(); now = Clock::now())
      std::this_thread::sleep_for(std::min<Clock::duration>(rested - now, kLongestNap));
  }
  return Errc::stopped;
}

}  // namespace kvstore::mvcc
