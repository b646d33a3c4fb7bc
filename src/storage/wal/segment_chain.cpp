#include "storage/wal/segment_chain.hpp"

#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include "base/full_disk.hpp"
#include "storage/room.hpp"
#include "storage/wal/repair.hpp"

namespace raftkit::storage::wal {

namespace {

// While there is no next segment, entries and hard states leave these fractions of a segment free.
constexpr std::uint64_t kPartFreeOfEntries = 8;
constexpr std::uint64_t kPartFreeOfHardStates = 16;
// The checkpoint of many groups takes at most this fraction of a segment.
constexpr std::uint64_t kPartForCheckpoint = 4;
// Summaries take at most this fraction of what is written.
constexpr std::uint64_t kPartForSummaries = 64;

std::uint64_t draw_from_system() {
  std::random_device random;
  return (std::uint64_t{random()} << 32) | random();
}

}  // namespace

SegmentChain::SegmentChain(Disk& disk,
                           WalLogOptions options,
                           WalInternals internals,
                           const GroupIndex& index)
    : disk_(disk, options),
      options_(std::move(options)),
      internals_(std::move(internals)),
      index_(index),
      supply_(disk_, options_) {
  if (!internals_.draw) internals_.draw = draw_from_system;
  if (internals_.background) return;
  worker_ = std::make_unique<base::FunctionWorker>("raftkit-segment");
  internals_.background = [this](auto work) { worker_->add(std::move(work)); };
}

SegmentChain::~SegmentChain() {
  worker_.reset();
  if (!latch_.first() && writer_.has_room(reserve(Need::hard_state)) && maybe_summarize(0))
    static_cast<void>(writer_.vouch());
}

Result<void> SegmentChain::open(Recovered found) {
  auto started = start(std::move(found));
  if (!started) return latch_.fail(std::move(started).error());
  return {};
}

Result<void> SegmentChain::start(Recovered found) {
  if (worker_ && !worker_->started()) return worker_->started().error();
  for (const std::string& path : found.leftovers) {
    if (auto removed = disk_.remove_file(path); !removed) return removed;
  }
  if (auto opened = found.segments.empty() ? create() : resume(std::move(found)); !opened)
    return opened;
  return free_segments();
}

Result<void> SegmentChain::create() {
  const SegmentId first{{internals_.draw(), internals_.draw()}, kFirstSequence};
  auto file = supply_.take(first, Writer::size_for(index_.checkpoint_bytes()), true);
  if (!file) return std::move(file).error();
  return begin_segment(first, *std::move(file));
}

Result<void> SegmentChain::resume(Recovered found) {
  const auto present = found.segments.find(found.sequence);
  const Segment& segment = *present->second;
  auto file = disk_.open_writable(segment.path(), Disk::Open::append);
  if (!file) return std::move(file).error();
  if (auto repaired = repair_end(disk_, options_, found, **file); !repaired) return repaired;
  writer_.resume({.segment = segment.id(),
                  .offset = found.offset,
                  .durable = found.offset,
                  .before = found.before},
                 *std::move(file));
  if (const auto next = std::next(present); next != found.segments.end()) {
    if (auto taken = supply_.found(next->second->id()); !taken) return taken;
  }
  found.segments.erase(std::next(present), found.segments.end());
  segments_ = std::move(found.segments);
  for (const auto& [sequence, used] : segments_)
    used_bytes_ += used->size();
  // A crash may have come between the segment and its checkpoint.
  if (writer_.is_empty()) {
    Frames checkpoint = index_.checkpoint();
    if (auto written = writer_.write(checkpoint); !written) return std::move(written).error();
  }
  prepare_next();
  return writer_.has_room(0) ? writer_.begin_life(internals_.draw()) : Result<void>();
}

Result<Place> SegmentChain::append(Frames& frames, const AppendOptions& options) {
  // A repeated write must not continue in the frames that its first attempt has left further on.
  if (has_given_up_write_ && writer_.has_room(0)) {
    if (auto begun = writer_.begin_life(internals_.draw()); !begun)
      return give_up_write(begun.error());
    has_given_up_write_ = false;
  }
  const std::uint64_t before = newest_sequence();
  const bool fits = writer_.has_room(frames.size() + reserve(options.need));
  if (!fits || options.version > writer_.segment().version) {
    auto rolled = roll_over(frames.size(), options);
    // An erase must work on a full disk, so its record may lie in a segment of version 1. An older
    // program then refuses the log because of the unknown record.
    const bool may_stay =
        !rolled && rolled.error() == Errc::out_of_space && fits && options.need == Need::compaction;
    if (!rolled && !may_stay) return std::move(rolled).error();
  }
  if (writer_.offset() - summarized_at_ >= kPartForSummaries * index_.checkpoint_bytes()) {
    if (auto written = maybe_summarize(frames.size()); !written)
      return give_up_write(written.error());
  }
  const auto offset = writer_.write(frames);
  if (!offset) return give_up_write(offset.error());
  if (options.needs_sync && options_.sync) {
    if (auto synced = writer_.sync(); !synced) return fail(synced.error());
  }
  // The segment that was just sealed may hold no entries.
  if (newest_sequence() != before) {
    if (auto freed = free_unused(); !freed) return std::move(freed).error();
  }
  return Place{newest_sequence(), *offset};
}

/// A write that has found the disk full may have stored its first frames. The caller will tell
/// clients that their commands have failed, so no start may find those frames.
Error SegmentChain::give_up_write(const Error& error) {
  if (error != Errc::out_of_space) return fail(error);
  has_given_up_write_ = true;
  const auto erased = writer_.erase_next();
  if (erased) return error;
  if (erased.error() != Errc::out_of_space) return fail(erased.error());
  // Without room for that, the write has stored nothing either, unless its first frame is there.
  std::string buffer;
  const auto stored = segments_.at(newest_sequence())->frame_at(writer_.offset(), buffer);
  return stored && !*stored ? error : fail(stored ? error : stored.error());
}

/// Damage before a summary costs only entries, and no term or vote. The segment keeps room for the
/// next write. Errors: as Disk.
Result<void> SegmentChain::maybe_summarize(std::uint64_t next_bytes) {
  const std::uint64_t bytes = index_.checkpoint_bytes() + kSummaryMagic.size();
  if (!options_.drop_damaged_segments ||
      !writer_.has_room(bytes + next_bytes + reserve(Need::entries)))
    return {};
  summarized_at_ = writer_.offset();
  Frames summary = index_.summary();
  const auto written = writer_.write(summary);
  return written ? Result<void>() : written.error();
}

/// Continues in a segment that has room for `bytes`. Errors: as append().
Result<void> SegmentChain::roll_over(std::uint64_t bytes, const AppendOptions& options) {
  SegmentId next = next_id();
  next.version = std::max(next.version, options.version);
  const std::uint64_t wanted =
      index_.checkpoint_bytes() + bytes + usual_bytes() / kPartFreeOfEntries;
  supply_.set_usual_bytes(usual_bytes());
  auto file = supply_.take(next, Writer::size_for(wanted), options.need != Need::entries);
  if (!file && file.error() == Errc::out_of_space) return std::move(file).error();
  if (!file) return fail(file.error());
  auto begun = begin_segment(next, *std::move(file));
  // Only its first step needs a descriptor.
  if (begun || base::lacks_descriptor(begun.error().message())) return begun;
  return fail(begun.error());
}

/// Seals the present segment, if there is one, and writes a checkpoint to `file`. Errors: as Disk.
Result<void> SegmentChain::begin_segment(const SegmentId& next,
                                         std::unique_ptr<WritableFile> file) {
  auto opened = Segment::open(disk_, options_.directory + "/" + segment_name(next.sequence));
  if (!opened) return std::move(opened).error();
  if (writer_.is_open()) {
    if (auto sealed = writer_.seal(); !sealed) return sealed;
  }
  writer_.begin(next, std::move(file));
  summarized_at_ = 0;
  Frames checkpoint = index_.checkpoint();
  if (auto written = writer_.write(checkpoint); !written) return std::move(written).error();
  used_bytes_ += (*opened)->size();
  {
    const std::lock_guard lock(mutex_);
    segments_.insert_or_assign(next.sequence, *std::move(opened));
  }
  prepare_next();
  return {};
}

void SegmentChain::prepare_next() {
  supply_.set_usual_bytes(usual_bytes());
  const std::uint64_t bytes =
      std::max(options_.segment_bytes + index_.checkpoint_bytes(), usual_bytes());
  internals_.background([this, next = next_id(), bytes] {
    supply_.prepare(next, bytes);
    disk_.refill();
  });
}

Result<void> SegmentChain::free_unused() {
  if (auto freed = free_segments(); !freed) return fail(freed.error());
  return {};
}

/// Errors: as Disk.
Result<void> SegmentChain::free_segments() {
  const std::uint64_t first = index_.oldest_segment().value_or(newest_sequence());
  if (oldest_sequence() >= first) return {};
  // The checkpoint and the moved entries that replace these segments must be durable first.
  if (auto synced = writer_.sync(); !synced) return synced;
  // The work may be copied, and Supply::retire() takes a second owner of a segment for a reader.
  const auto retired = std::make_shared<std::vector<std::shared_ptr<const Segment>>>();
  {
    const std::lock_guard lock(mutex_);
    for (; oldest_sequence() < first; segments_.erase(segments_.begin())) {
      used_bytes_ -= segments_.begin()->second->size();
      retired->push_back(std::move(segments_.begin()->second));
    }
  }
  internals_.background([this, retired, damaged = newest_damaged_] {
    for (auto& unused : *retired) {
      if (unused->id().sequence <= damaged) {
        static_cast<void>(disk_.remove_file(unused->path()));
      } else {
        supply_.retire(std::move(unused));
      }
    }
  });
  prepare_next();  // there may not have been room for it before
  return {};
}

Result<bool> SegmentChain::scrub(std::size_t bytes) {
  if (const auto failed = failure()) return *failed;
  auto has_more = check_more(bytes);
  if (has_more && *has_more) return true;
  const std::uint64_t checked = std::exchange(checking_, 0);
  check_.reset();
  if (has_more || has_more.error() != Errc::corrupt_data) return has_more;
  newest_damaged_ = newest_sequence();
  if (checked == newest_sequence()) {
    // The next checkpoint holds the terms, votes and ends. If this fails, the next pass tries
    // again.
    if (roll_over(0, {})) {
      if (auto synced = writer_.sync(); !synced) return fail(synced.error());
    }
  }
  if (const auto failed = failure()) return *failed;
  if (auto freed = free_unused(); !freed) return std::move(freed).error();
  return has_more;
}

Result<bool> SegmentChain::check_more(std::size_t bytes) {
  if (checking_ == 0) last_to_check_ = newest_sequence();
  if (checking_ < oldest_sequence()) {  // The file may hold another segment by now.
    checking_ = oldest_sequence();
    check_.reset();
  }
  if (checking_ > last_to_check_) return false;
  if (check_ == nullptr) {
    const auto end =
        checking_ == newest_sequence() ? std::optional(writer_.durable()) : std::nullopt;
    auto begun = SegmentCheck::begin(disk_, *segments_.at(checking_), end);
    if (!begun) return std::move(begun).error();
    check_ = *std::move(begun);
  }
  auto has_more = check_->step(bytes);
  if (!has_more || *has_more) return has_more;
  check_.reset();
  return ++checking_ <= last_to_check_;
}

Result<void> SegmentChain::check_reserve() {
  if (options_.reserve_bytes == 0) return {};
  const auto check = [this] { return check_room_to_apply(disk_, options_, 0); };
  if (auto room = check(); room) {
    disk_.refill();
    return room;
  }
  supply_.give_up_spares();
  return check();
}

std::shared_ptr<const Segment> SegmentChain::segment(std::uint64_t sequence) const {
  const std::lock_guard lock(mutex_);
  return segments_.at(sequence);
}

Error SegmentChain::fail(const Error& error) {
  return latch_.fail(
      Error(Errc::storage_failed, "log in " + options_.directory + ": " + error.message()));
}

SegmentId SegmentChain::next_id() const {
  const SegmentId& present = writer_.segment();
  return {present.log, present.sequence + 1, std::max(present.version, index_.version())};
}

/// Segments grow with the number of groups, or a log would write little else than checkpoints.
std::uint64_t SegmentChain::usual_bytes() const {
  if (index_.is_single()) return options_.segment_bytes;
  return std::max(options_.segment_bytes, kPartForCheckpoint * index_.checkpoint_bytes());
}

/// Returns how much of the present segment a write must leave to writes of a higher priority.
std::uint64_t SegmentChain::reserve(Need need) const {
  if (supply_.is_ready(newest_sequence() + 1)) return 0;
  switch (need) {
    case Need::entries:
      return usual_bytes() / kPartFreeOfEntries;
    case Need::hard_state:
      return usual_bytes() / kPartFreeOfHardStates;
    case Need::compaction:
      return 0;
  }
  return 0;
}

}  // namespace raftkit::storage::wal
