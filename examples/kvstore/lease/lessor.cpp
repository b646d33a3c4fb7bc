#include "lease/lessor.hpp"

#include <algorithm>
#include <iterator>

#include "lease/request.hpp"
#include "mvcc/leases.hpp"

namespace kvstore::lease {

using raftkit::Errc;
using raftkit::Result;
using std::chrono::seconds;

namespace {

constexpr std::chrono::milliseconds kRetryAfter{500};
constexpr seconds kSecond{1};
// The heap is rebuilt when its stale deadlines outnumber the leases by more than this.
constexpr std::size_t kFewDeadlines = 1000;

/// Clamps the TTL so that the clock cannot overflow.
seconds duration_of(std::int64_t ttl) {
  return seconds(std::clamp<std::int64_t>(ttl, 0, kMaxTtl));
}

void tell(const std::vector<Lessor::RenewDone>& waiting, const Result<std::int64_t>& outcome) {
  for (const auto& done : waiting)
    done(outcome);
}

}  // namespace

Result<std::shared_ptr<Lessor>> Lessor::open(KvStateMachine& machine, LessorOptions options) {
  auto lessor = std::make_shared<Lessor>(std::move(options));
  // Changes that are applied meanwhile wait for the mutex. The lessor may be notified of changes
  // that the view already contains. Repeating them leads to the same state.
  const std::lock_guard lock(lessor->mutex_);
  machine.observe_leases(lessor);
  if (auto loaded = lessor->load(*machine.view()); !loaded) return loaded.error();
  return lessor;
}

Result<void> Lessor::load(const mvcc::View& view) {
  leases_.clear();
  checkpoints_.clear();
  leases_.reserve(static_cast<std::size_t>(view.position().lease_count));
  return mvcc::scan_leases(view, [this](const mvcc::Lease& lease) {
    put(lease);
    return true;
  });
}

void Lessor::put(const mvcc::Lease& lease) {
  const auto [entry, is_new] = leases_.try_emplace(lease.id);
  if (lease.remaining == 0) {
    checkpoints_.erase(lease.id);
  } else {
    checkpoints_[lease.id] = lease.remaining;
  }
  if (!is_new) return;
  entry->second.ttl = lease.ttl;
  entry->second.promised = entry->second.expires = options_.now() + duration_of(lease.ttl);
  if (term_) deadlines_.add({entry->second.expires, lease.id});
}

std::vector<Lessor::RenewDone> Lessor::erase(std::int64_t id) {
  leases_.erase(id);
  checkpoints_.erase(id);
  const auto ending = ending_.find(id);
  if (ending == ending_.end()) return {};
  auto waiting = std::move(ending->second.waiting);
  ending_.erase(ending);
  return waiting;
}

void Lessor::on_changes(std::span<const LeaseChange> changes) {
  std::vector<RenewDone> waiting;
  bool is_earlier = false;
  {
    const std::lock_guard lock(mutex_);
    const auto before = find_next_expiry();
    for (const LeaseChange& change : changes) {
      if (change.lease) {
        if (!leases_.contains(change.id)) ++counts_.granted;
        put(*change.lease);
      } else {
        ++counts_.revoked;
        auto of_lease = erase(change.id);
        std::move(of_lease.begin(), of_lease.end(), std::back_inserter(waiting));
      }
    }
    if (deadlines_.size() > kFewDeadlines + 2 * leases_.size()) rebuild_deadlines();
    const auto now = find_next_expiry();
    is_earlier = now && (!before || *now < *before);
  }
  tell(waiting, 0);
  if (is_earlier) options_.on_earlier_expiry();
}

Result<void> Lessor::on_replaced(const mvcc::View& view) {
  std::vector<RenewDone> waiting;
  Result<void> loaded;
  {
    const std::lock_guard lock(mutex_);
    waiting = take_waiting();
    loaded = load(view);
    if (term_) restart_all();
  }
  tell(waiting, Errc::not_leader);  // only a follower receives a snapshot
  return loaded;
}

void Lessor::lead(raftkit::Term term) {
  std::vector<RenewDone> waiting;
  {
    const std::lock_guard lock(mutex_);
    if (term_ == term) return;
    term_ = term;
    waiting = take_waiting();
    restart_all();
  }
  tell(waiting, Errc::not_leader);
}

void Lessor::follow() {
  std::vector<RenewDone> waiting;
  {
    const std::lock_guard lock(mutex_);
    term_.reset();
    waiting = take_waiting();
    deadlines_.assign({});
  }
  tell(waiting, Errc::not_leader);
}

LeaseCounts Lessor::counts() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

std::optional<raftkit::Term> Lessor::term() const {
  const std::lock_guard lock(mutex_);
  return term_;
}

std::vector<Lessor::RenewDone> Lessor::take_waiting() {
  std::vector<RenewDone> waiting;
  for (auto& [id, ending] : ending_)
    std::move(ending.waiting.begin(), ending.waiting.end(), std::back_inserter(waiting));
  ending_.clear();
  return waiting;
}

/// The previous leader may have renewed any lease up to the moment when it was replaced.
void Lessor::restart_all() {
  term_began_ = options_.now();
  has_resumed_ = false;
  for (auto& [id, entry] : leases_) {
    entry.promised = term_began_ + duration_of(entry.ttl);
    entry.expires = entry.promised + options_.election_timeout;
    entry.is_inherited = true;
  }
  rebuild_deadlines();
}

void Lessor::resume_checkpoints(raftkit::Term term) {
  {
    const std::lock_guard lock(mutex_);
    if (term_ != term || std::exchange(has_resumed_, true) || checkpoints_.empty()) return;
    for (const auto& [id, left] : checkpoints_) {
      Entry& entry = leases_.at(id);
      if (!entry.is_inherited) continue;
      entry.promised = term_began_ + duration_of(left);
      // Its client needs some time to find the new leader.
      entry.expires = std::max(entry.promised, term_began_ + options_.election_timeout);
    }
    rebuild_deadlines();
  }
  options_.on_earlier_expiry();
}

std::vector<Checkpoint> Lessor::due_checkpoints(std::size_t most) const {
  std::vector<std::pair<std::int64_t, Checkpoint>> due;  // with the seconds that are left
  {
    const std::lock_guard lock(mutex_);
    if (!term_ || !has_resumed_) return {};
    const Clock::time_point now = options_.now();
    for (const auto& [id, entry] : leases_) {
      // Rounded up: a lease may end late, never early. And 0 would mean no checkpoint.
      const std::int64_t left =
          std::max<std::int64_t>(1, std::chrono::ceil<seconds>(entry.promised - now).count());
      const seconds unrenewed{entry.ttl - left};
      if (unrenewed < (entry.is_inherited ? kSecond : seconds(kCheckpointInterval))) continue;
      const auto recorded = checkpoints_.find(id);
      if (recorded == checkpoints_.end()) {
        due.push_back({left, {id, entry.ttl}});
      } else if (left < recorded->second) {
        due.push_back({left, {id, left}});
      }
    }
  }
  const auto last = due.begin() + static_cast<std::ptrdiff_t>(std::min(most, due.size()));
  std::partial_sort(due.begin(), last, due.end(), [](const auto& one, const auto& other) {
    return std::pair(one.first, one.second.id) < std::pair(other.first, other.second.id);
  });
  std::vector<Checkpoint> checkpoints;
  std::transform(due.begin(), last, std::back_inserter(checkpoints), [](const auto& each) {
    return each.second;
  });
  return checkpoints;
}

void Lessor::rebuild_deadlines() {
  std::vector<Deadline> deadlines;
  deadlines.reserve(leases_.size());
  for (const auto& [id, entry] : leases_)
    deadlines.push_back({entry.expires, id});
  deadlines_.assign(std::move(deadlines));
}

void Lessor::renew(std::int64_t id, RenewDone done) {
  Result<std::int64_t> outcome = 0;
  {
    const std::lock_guard lock(mutex_);
    const auto entry = leases_.find(id);
    const auto ending = ending_.find(id);
    if (!term_) {
      outcome = Errc::not_leader;
    } else if (ending != ending_.end()) {
      ending->second.waiting.push_back(std::move(done));
      return;
    } else if (entry != leases_.end()) {
      // Right after a change of leader it may last longer: deadlines_ must not become earlier.
      entry->second.promised = options_.now() + duration_of(entry->second.ttl);
      entry->second.expires = std::max(entry->second.expires, entry->second.promised);
      entry->second.is_inherited = false;
      outcome = entry->second.ttl;
      ++counts_.renewed;
    }
  }
  done(outcome);
}

Result<std::optional<Remaining>> Lessor::remaining(std::int64_t id) const {
  const std::lock_guard lock(mutex_);
  if (!term_) return Errc::not_leader;
  const auto entry = leases_.find(id);
  if (entry == leases_.end()) return std::optional<Remaining>();
  Remaining remaining{.granted = entry->second.ttl,
                      .is_ending = ending_.contains(id),
                      .has_checkpoint = checkpoints_.contains(id)};
  const auto left = std::chrono::floor<seconds>(entry->second.expires - options_.now());
  if (!remaining.is_ending) remaining.seconds = std::max<std::int64_t>(0, left.count());
  return std::optional(remaining);
}

seconds Lessor::granted(std::int64_t id) const {
  const std::lock_guard lock(mutex_);
  const auto entry = leases_.find(id);
  return seconds(entry == leases_.end() ? 0 : entry->second.ttl);
}

std::vector<std::int64_t> Lessor::ids_by_expiry() const {
  std::vector<std::pair<Clock::time_point, std::int64_t>> leases;
  {
    const std::lock_guard lock(mutex_);
    leases.reserve(leases_.size());
    for (const auto& [id, entry] : leases_)
      leases.emplace_back(entry.expires, id);
  }
  std::sort(leases.begin(), leases.end());
  std::vector<std::int64_t> ids;
  ids.reserve(leases.size());
  for (const auto& [expires, id] : leases)
    ids.push_back(id);
  return ids;
}

std::optional<Deadline> Lessor::first_deadline() {
  return deadlines_.first([this](std::int64_t id) -> std::optional<Clock::time_point> {
    const auto ending = ending_.find(id);
    if (ending != ending_.end() && ending->second.is_proposed) return std::nullopt;
    const auto entry = leases_.find(id);
    if (entry == leases_.end()) return std::nullopt;
    return entry->second.expires;
  });
}

Expired Lessor::take_expired() {
  const std::lock_guard lock(mutex_);
  Expired expired;
  if (!term_) return expired;
  expired.term = *term_;
  const Clock::time_point now = options_.now();
  if (now - second_ >= kSecond) {
    second_ = now;
    taken_ = 0;
  }
  for (; taken_ < options_.max_expired_per_second; ++taken_) {
    const auto first = first_deadline();
    if (!first || first->at > now) break;
    deadlines_.pop();
    ending_[first->id].is_proposed = true;
    expired.ids.push_back(first->id);
  }
  counts_.expired += expired.ids.size();
  return expired;
}

/// The revocation may still be committed. The lease therefore cannot be renewed any more, and
/// pending renewals keep waiting.
void Lessor::expiry_failed(std::int64_t id) {
  const std::lock_guard lock(mutex_);
  const auto ending = ending_.find(id);
  const auto entry = leases_.find(id);
  if (ending == ending_.end() || entry == leases_.end() || !ending->second.is_proposed) return;
  ending->second.is_proposed = false;
  entry->second.expires = options_.now() + kRetryAfter;
  deadlines_.add({entry->second.expires, id});
}

std::optional<Clock::time_point> Lessor::next_expiry() {
  const std::lock_guard lock(mutex_);
  return find_next_expiry();
}

std::optional<Clock::time_point> Lessor::find_next_expiry() {
  if (!term_) return std::nullopt;
  const auto first = first_deadline();
  if (!first) return std::nullopt;
  if (taken_ < options_.max_expired_per_second) return first->at;
  return std::max(first->at, second_ + kSecond);
}

}  // namespace kvstore::lease
