#include "runtime/snapshot_gate.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::runtime {

namespace {

Error group_stopped() {
  return {Errc::stopped, "the group has stopped"};
}

}  // namespace

/// While a valid pass exists, the real streams stay.
class SnapshotGate::Pass {
 public:
  explicit Pass(SnapshotGate& gate) : gate_(gate) {
    const std::lock_guard lock(gate.mutex_);
    is_valid_ = !gate.is_closed_;
    if (is_valid_) ++gate.calls_;
  }
  Pass(const Pass&) = delete;
  Pass(Pass&&) = delete;
  Pass& operator=(const Pass&) = delete;
  Pass& operator=(Pass&&) = delete;
  ~Pass() {
    if (is_valid_) gate_.leave();
  }

  explicit operator bool() const { return is_valid_; }

 private:
  SnapshotGate& gate_;
  bool is_valid_ = false;
};

class SnapshotGate::GuardedSource final : public SnapshotSource {
 public:
  GuardedSource(std::shared_ptr<SnapshotGate> gate, Place place)
      : gate_(std::move(gate)), place_(place), meta_(place->source->meta()) {}
  GuardedSource(const GuardedSource&) = delete;
  GuardedSource(GuardedSource&&) = delete;
  GuardedSource& operator=(const GuardedSource&) = delete;
  GuardedSource& operator=(GuardedSource&&) = delete;
  ~GuardedSource() override { gate_->remove(place_); }

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  Result<std::size_t> read(std::span<std::byte> buffer) override {
    const Pass pass(*gate_);
    return pass ? place_->source->read(buffer) : group_stopped();
  }
  [[nodiscard]] bool is_prepared() const override {
    const Pass pass(*gate_);
    return !pass || place_->source->is_prepared();
  }
  void prepare() override {
    if (const Pass pass(*gate_); pass) place_->source->prepare();
  }
  [[nodiscard]] std::uint64_t state_bytes() const override {
    const Pass pass(*gate_);
    return pass ? place_->source->state_bytes() : 0;
  }

 private:
  std::shared_ptr<SnapshotGate> gate_;
  Place place_;
  SnapshotMeta meta_;
};

class SnapshotGate::GuardedSink final : public SnapshotSink {
 public:
  GuardedSink(std::shared_ptr<SnapshotGate> gate, Place place, EntryId snapshot)
      : gate_(std::move(gate)), place_(place), snapshot_(snapshot) {}
  GuardedSink(const GuardedSink&) = delete;
  GuardedSink(GuardedSink&&) = delete;
  GuardedSink& operator=(const GuardedSink&) = delete;
  GuardedSink& operator=(GuardedSink&&) = delete;
  ~GuardedSink() override { gate_->remove(place_); }

  Result<void> write(std::span<const std::byte> bytes) override {
    const Pass pass(*gate_);
    return pass ? place_->sink->write(bytes) : group_stopped();
  }
  Result<void> commit() override {
    const Pass pass(*gate_);
    auto committed = pass ? place_->sink->commit() : group_stopped();
    if (committed) gate_->note_stored(snapshot_);
    return committed;
  }

 private:
  std::shared_ptr<SnapshotGate> gate_;
  Place place_;
  EntryId snapshot_;
};

SnapshotGate::Source SnapshotGate::guard(Source source) {
  if (!source) return source;
  const Pass pass(*this);
  if (!pass) return group_stopped();
  return std::make_unique<GuardedSource>(shared_from_this(), add({{}, *std::move(source), {}}));
}

SnapshotGate::Sink SnapshotGate::guard(EntryId snapshot,
                                       const std::function<Sink()>& create,
                                       std::shared_ptr<void> slot) {
  const Pass pass(*this);
  if (!pass) return group_stopped();
  Sink sink = create();
  if (!sink) return sink;
  return std::make_unique<GuardedSink>(
      shared_from_this(), add({std::move(slot), {}, *std::move(sink)}), snapshot);
}

void SnapshotGate::note_stored(EntryId snapshot) {
  const std::lock_guard lock(mutex_);
  stored_.push_back(snapshot);
}

bool SnapshotGate::take_stored(EntryId snapshot) {
  const std::lock_guard lock(mutex_);
  const auto at = std::ranges::find(stored_, snapshot);
  if (at == stored_.end()) return false;
  stored_.erase(at);
  return true;
}

SnapshotGate::Place SnapshotGate::add(Stream stream) {
  const std::lock_guard lock(mutex_);
  return streams_.insert(streams_.end(), std::move(stream));
}

void SnapshotGate::remove(Place place) {
  const Pass pass(*this);
  if (!pass) return;
  std::list<Stream> removed;  // destroyed outside the lock
  const std::lock_guard lock(mutex_);
  removed.splice(removed.end(), streams_, place);
}

void SnapshotGate::close(std::function<void()> done) {
  {
    const std::lock_guard lock(mutex_);
    is_closed_ = true;
    ++calls_;
    waiting_.push_back(std::move(done));
  }
  leave();
}

void SnapshotGate::leave() {
  std::unique_lock lock(mutex_);
  if (is_closed_ && calls_ == 1 && !streams_.empty()) {
    // This call still counts, so a close() that comes meanwhile waits for the destruction.
    std::list<Stream> streams = std::exchange(streams_, {});
    lock.unlock();
    streams.clear();
    lock.lock();
  }
  if (--calls_ > 0) return;
  const auto waiting = std::exchange(waiting_, {});
  lock.unlock();
  for (const auto& done : waiting)
    done();
}

}  // namespace raftkit::runtime
