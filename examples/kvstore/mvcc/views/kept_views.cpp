#include "mvcc/views/kept_views.hpp"

#include <algorithm>

namespace kvstore::mvcc {

std::shared_ptr<const View> KeptView::use() {
  const std::lock_guard lock(mutex_);
  is_used_ = true;
  return view_;
}

std::shared_ptr<KeptView> KeptViews::keep(std::shared_ptr<const View> view,
                                          std::optional<std::int64_t> oldest) {
  auto kept = std::make_shared<KeptView>();
  keep(kept, std::move(view), oldest);
  return kept;
}

void KeptViews::keep(const std::shared_ptr<KeptView>& kept,
                     std::shared_ptr<const View> view,
                     std::optional<std::int64_t> oldest) {
  const std::size_t stage_bytes = view->database().outdated_stage_bytes();
  {
    const std::scoped_lock lock(mutex_, kept->mutex_);
    kept->view_ = std::move(view);
    kept->oldest_ = oldest;
    kept_.push_back(kept);
    if (stage_bytes <= std::max(max_stage_bytes_, stage_bytes_)) return;
  }
  (void)renew({});
}

std::vector<std::shared_ptr<KeptView>> KeptViews::renew(std::chrono::nanoseconds passed) {
  std::vector<std::shared_ptr<KeptView>> all;
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(kept_, [](const auto& each) { return each.expired(); });
    for (const auto& each : kept_)
      all.push_back(each.lock());
  }
  if (all.empty()) return {};
  const auto newest = newest_();
  const bool lacks_memory = newest->database().outdated_stage_bytes() > max_stage_bytes_;
  std::erase_if(all, [&](const std::shared_ptr<KeptView>& each) {
    if (each == nullptr) return true;
    std::shared_ptr<const View> old;  // Its end may close a database, so it follows the unlocking.
    const std::lock_guard lock(each->mutex_);
    if (each->view_ == nullptr || each->view_ == newest) return true;
    each->idle_ = std::exchange(each->is_used_, false) ? passed : each->idle_ + passed;
    each->outdated_ += passed;
    if (!each->oldest_) {
      return newest->compacted() == each->view_->compacted() &&
             &newest->database() == &each->view_->database();
    }
    if (newest->compacted() > *each->oldest_ || newest->revision() < each->view_->revision())
      return false;
    if (lacks_memory || each->outdated_ >= kPatience ||
        newest->compacted() != each->view_->compacted()) {
      old = std::exchange(each->view_, newest);
      each->outdated_ = {};
    }
    return true;
  });
  const std::lock_guard lock(mutex_);
  stage_bytes_ = newest->database().outdated_stage_bytes();
  return all;
}

void KeptViews::tick(std::chrono::steady_clock::time_point now,
                     const std::function<bool()>& lacks_space) {
  std::unique_lock lock(mutex_);
  // No client could read while this process was paused.
  const auto passed = std::clamp<std::chrono::nanoseconds>(
      now - std::exchange(last_tick_, now).value_or(now), {}, std::chrono::seconds(2));
  lock.unlock();
  std::optional<bool> is_short;
  for (const std::shared_ptr<KeptView>& overtaken : renew(passed)) {
    std::unique_lock own(overtaken->mutex_);
    const bool is_idle = overtaken->idle_ >= kPatience;
    if (overtaken->outdated_ < kPatience) continue;
    own.unlock();
    if (!is_idle && !is_short) is_short = lacks_space();
    if (!is_idle && !*is_short) continue;
    own.lock();
    const auto old = std::move(overtaken->view_);
    own.unlock();
  }
}

}  // namespace kvstore::mvcc
