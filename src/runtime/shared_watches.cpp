#include "runtime/shared_watches.hpp"

#include <algorithm>
#include <limits>

#include "runtime/group_watches.hpp"

namespace raftkit::runtime {

namespace {

/// Thread-safe once its calls are added.
class AllCallers final : public detail::Call {
 public:
  [[nodiscard]] bool begin() override { return true; }
  void take_back() override {}
  [[nodiscard]] bool has_ended() const override {
    return std::ranges::all_of(calls, &detail::Call::has_ended);
  }

  std::vector<detail::CallPtr> calls;
};

}  // namespace

void SharedWatches::add(WatchCall call, WatchBudget& budget) {
  auto place = budget.take_place(call.group, 0);
  const auto found = watches_.find({call.group, call.question.view(), call.known.view()});
  const WatchPtr watch = found == watches_.end() ? std::make_shared<Watch>() : found->second;
  if (found == watches_.end()) {
    // The bytes may be parts of a larger buffer, which the budget does not count.
    watch->group = call.group;
    watch->question = Bytes::copy_of(call.question.view());
    watch->known = Bytes::copy_of(call.known.view());
    watch->place = budget.take_place(call.group, call.question.size() + call.known.size());
  }
  if (place == nullptr || watch->place == nullptr) return call.done(Errc::overloaded);
  watches_.try_emplace({watch->group, watch->question.view(), watch->known.view()}, watch);
  watch->callers_.push_back(
      {std::move(call.done), std::move(call.is_unchanged), std::move(place), watch->queries_ + 1});
  maybe_query(watch);
}

void SharedWatches::maybe_query(const WatchPtr& watch) {
  if (watch->has_ended() || std::exchange(watch->is_asking_, true)) return;
  ++watch->queries_;
  const auto all = std::make_shared<AllCallers>();
  for (const Watch::Caller& each : watch->callers_) {
    if (all->calls.emplace_back(each.done.call()) == nullptr) return port_.query(watch, nullptr);
  }
  port_.query(watch, all);
}

/// A hint that arrives during the query needs no further one, because the request that is parked
/// afterwards sees the same change.
void SharedWatches::on_answer(const WatchPtr& watch, const Result<Bytes>& answer) {
  watch->is_asking_ = false;
  if (!answer || *answer != watch->known) {
    // The parked request still serves the callers that did not need this query.
    const bool spares_earlier = !answer && watch->is_parked_;
    answer_callers(watch, spares_earlier ? watch->unchanged_at_ : 0, watch->queries_, answer);
    if (!watch->has_ended() && watch->callers_.back().first_query > watch->queries_)
      maybe_query(watch);
    return;
  }
  if (watch->has_ended()) return;
  watch->unchanged_at_ = watch->queries_;
  watch->is_in_doubt_ = false;
  for (const Watch::Caller& each : watch->callers_)
    *each.is_unchanged = each.first_query <= watch->queries_;
  if (watch->callers_.back().first_query > watch->queries_) maybe_query(watch);
  if (!std::exchange(watch->is_parked_, true)) port_.park(watch);
}

void SharedWatches::on_hint(const WatchPtr& watch) {
  watch->is_parked_ = false;
  maybe_query(watch);
}

void SharedWatches::end(const WatchPtr& watch, const Error& why) {
  watch->is_parked_ = false;
  answer_callers(watch, 0, std::numeric_limits<std::uint64_t>::max(), why);
}

void SharedWatches::end_all(const Error& why) {
  for (const WatchPtr& watch : all())
    end(watch, why);
}

void SharedWatches::answer_callers(const WatchPtr& watch,
                                   std::uint64_t after,
                                   std::uint64_t up_to,
                                   const Result<Bytes>& answer) {
  if (watch->has_ended()) return;
  std::vector<Watch::Caller> answered;
  for (Watch::Caller& each : std::exchange(watch->callers_, {})) {
    const bool is_meant = each.first_query > after && each.first_query <= up_to;
    (is_meant ? answered : watch->callers_).push_back(std::move(each));
  }
  if (watch->has_ended()) forget(*watch);
  for (Watch::Caller& each : answered) {
    *each.is_unchanged = false;
    each.done(answer);
  }
}

void SharedWatches::forget(const Watch& watch) {
  watches_.erase({watch.group, watch.question.view(), watch.known.view()});
  if (watch.is_parked_) port_.withdraw(watch);
}

/// A watch that is out of touch only at one review may just be following an election or a move. One
/// that is in touch again may still be behind, so only a query ends the doubt.
void SharedWatches::review() {
  for (const WatchPtr& watch : all()) {
    std::erase_if(watch->callers_, [](const Watch::Caller& each) {
      const detail::CallPtr call = each.done.call();
      return call != nullptr && call->has_ended();
    });
    if (watch->has_ended()) {
      forget(*watch);
    } else if (watch->is_parked_ && port_.is_in_touch(*watch)) {
      if (watch->is_in_doubt_) maybe_query(watch);
    } else if (std::exchange(watch->is_in_doubt_, true)) {
      for (const Watch::Caller& each : watch->callers_)
        *each.is_unchanged = false;
    }
  }
}

std::vector<SharedWatches::WatchPtr> SharedWatches::all() const {
  std::vector<WatchPtr> watches;
  watches.reserve(watches_.size());
  for (const auto& [key, watch] : watches_)
    watches.push_back(watch);
  return watches;
}

}  // namespace raftkit::runtime
