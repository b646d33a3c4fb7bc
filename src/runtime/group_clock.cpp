#include "runtime/group_clock.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "sessions/encoding.hpp"

namespace raftkit::runtime {

namespace {

constexpr auto kLongestStep = static_cast<std::uint64_t>(sessions::kLongestTimeout.count());

}  // namespace

/// A recovery or a restore may give the same group another cluster, once its replica has stopped.
Result<void> GroupClock::claim(ClusterClock& clock, ClusterId cluster, GroupId group) {
  const std::lock_guard lock(clock.mutex_);
  if (clock.group_.value_or(group) != group || (clock.replicas_ > 0 && clock.cluster_ != cluster))
    return Error(Errc::invalid_argument,
                 "the state machine of group " + std::to_string(group.value) +
                     " has the ClusterClock of another group, whose time would end its leases "
                     "early: call make_cluster_clock() for each state machine");
  clock.group_ = group;
  clock.cluster_ = cluster;
  return {};
}

GroupClock::GroupClock(std::shared_ptr<ClusterClock> clock) : clock_(std::move(clock)) {
  const std::lock_guard lock(clock_->mutex_);
  ++clock_->replicas_;
}

GroupClock::~GroupClock() {
  const std::lock_guard lock(clock_->mutex_);
  --clock_->replicas_;
}

void GroupClock::anchor_at(EntryId entry) {
  anchor_ = entry.index;
  terms_.assign(1, entry.term);
  last_ = entry;
}

/// The repair of a log can bring a snapshot with stamps that would have set the clock back.
void GroupClock::begin(EntryId last) {
  if (last_ != EntryId() && last != last_) clock_->set(0);
  anchor_at(last);
  has_seen_stamp_ = false;
  if (early_) take(as_of_now(*std::exchange(early_, std::nullopt)));
}

std::uint64_t GroupClock::horizon() const {
  const std::lock_guard lock(clock_->mutex_);
  return std::max(clock_->state_time_, clock_->state_time_ + kLongestStep);
}

/// The state takes a longer step in several parts, each of which would be a jump.
void GroupClock::stamp(Bytes& command, Term term) {
  const auto given = sessions::stamp_of(command);
  if (!given) return;
  std::uint64_t now = clock_->now();
  if (const std::uint64_t latest = horizon(); now > latest) clock_->set(now = latest);
  if (*given != now) command = sessions::with_stamp(command, now);
  stamped_in_ = term;
  terms_.clear();  // No other replica has this command yet.
}

void GroupClock::on_write(const PersistBatch& batch) {
  follow_log(batch);
  if (!early_) return;
  take(as_of_now(*std::exchange(early_, std::nullopt)));
}

driver::ClockReading GroupClock::as_of_now(const Early& early) const {
  const std::uint64_t local_time = clock_->local_time_();
  return {early.reading.last,
          early.reading.time + (local_time - std::min(local_time, early.local_time))};
}

/// A follower that only ever set its clock forward would drift ahead of a slower leader, and make
/// the time jump when it takes over. The leader keeps its own, or it would lose a moment each time.
void GroupClock::follow_log(const PersistBatch& batch) {
  constexpr std::size_t most_terms = 8;
  if (batch.snapshot) {
    anchor_at(batch.snapshot->last);
    clock_->set(0);
  }
  if (batch.append.empty()) return;
  if (batch.append.front().id.index <= anchor_) anchor_at(batch.append.front().id);
  for (auto entry = batch.append.rbegin(); entry != batch.append.rend(); ++entry) {
    const auto stamp =
        entry->type == EntryType::normal ? sessions::stamp_of(entry->payload) : std::nullopt;
    if (!stamp) continue;
    // An older leader passes on any stamp that a proposer has made.
    if (entry->id.term != stamped_in_) clock_->set(std::min(*stamp, clock_->now() + kLongestStep));
    anchor_at(entry->id);
    has_seen_stamp_ = true;
    break;
  }
  last_ = batch.append.back().id;
  if (!terms_.empty() && terms_.back() == last_.term) return;
  if (terms_.size() == most_terms) terms_.erase(terms_.begin());
  terms_.push_back(last_.term);
}

/// A log that ends in one of `terms_`, and not before the anchor, has this replica's last stamp.
/// Both clocks count whole milliseconds, so each exchange could otherwise gain one.
void GroupClock::take(const driver::ClockReading& reading) {
  if (reading.last.index >= anchor_ && std::ranges::contains(terms_, reading.last.term) &&
      reading.time > clock_->now() + 1)
    clock_->set(reading.time - 1);
  if (reading.last <= last_) return;
  const auto rank = [](const driver::ClockReading& each) {
    return std::pair(each.last.term, each.time);
  };
  if (!early_ || rank(reading) >= rank(as_of_now(*early_)))
    early_ = {reading, clock_->local_time_()};
}

}  // namespace raftkit::runtime
