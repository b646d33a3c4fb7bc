// The views that responses keep while their clients read, with bounds on what these views cost.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "mvcc/view.hpp"

namespace kvstore::mvcc {

/// A view that KeptViews may replace with a newer one that shows the same revisions, or take away.
/// Thread-safe.
class KeptView {
 public:
  /// Returns null if the view was taken away. A call counts as progress of the client.
  [[nodiscard]] std::shared_ptr<const View> use();

 private:
  friend class KeptViews;

  std::mutex mutex_;  // guards everything below; locked after the mutex of KeptViews
  std::shared_ptr<const View> view_;
  std::optional<std::int64_t> oldest_;
  bool is_used_ = true;                     // since the last tick
  std::chrono::nanoseconds idle_ = {};      // since the last use
  std::chrono::nanoseconds outdated_ = {};  // since view_ was the newest
};

/// An old view keeps up to two stages in memory, and on the disk whatever compactions have removed
/// since. A response reads at fixed revisions, so it can move to a newer view until a compaction
/// *overtakes* these revisions. Thread-safe.
class KeptViews {
 public:
  /// An overtaken view is taken away when it has not been used for this long, or when it is this
  /// old and the store lacks space. Any other view is replaced at this age.
  static constexpr std::chrono::seconds kPatience{30};

  using Newest = std::function<std::shared_ptr<const View>()>;

  explicit KeptViews(Newest newest) : newest_(std::move(newest)) {}

  /// Views are replaced early while the stages that only old views keep take more than `bytes`.
  /// A newer view is slower to read, so they are not replaced without need. Call it before keep().
  void limit_stages(std::size_t bytes) { max_stage_bytes_ = bytes; }

  /// Makes `kept` hold `view`, from which its owner reads no revision before `oldest`. Without
  /// `oldest`, no other view will do, and any compaction overtakes it.
  void keep(const std::shared_ptr<KeptView>& kept,
            std::shared_ptr<const View> view,
            std::optional<std::int64_t> oldest);
  [[nodiscard]] std::shared_ptr<KeptView> keep(std::shared_ptr<const View> view,
                                               std::optional<std::int64_t> oldest);
  /// Must be called about once a second, on a thread that may wait for the disk. `lacks_space` is
  /// called only if a view depends on it.
  void tick(std::chrono::steady_clock::time_point now, const std::function<bool()>& lacks_space);

 private:
  /// Replaces the views that should be, and returns those that cannot be. `passed` is the time
  /// since the last tick.
  std::vector<std::shared_ptr<KeptView>> renew(std::chrono::nanoseconds passed);

  const Newest newest_;
  std::size_t max_stage_bytes_ = std::size_t{64} << 20;
  std::mutex mutex_;  // guards what follows
  std::vector<std::weak_ptr<KeptView>> kept_;
  std::size_t stage_bytes_ = 0;  // after the last renewal
  std::optional<std::chrono::steady_clock::time_point> last_tick_;
};

}  // namespace kvstore::mvcc
