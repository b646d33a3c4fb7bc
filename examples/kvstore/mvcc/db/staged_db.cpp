#include "mvcc/db/staged_db.hpp"

#include <new>
#include <utility>

#include "platform/thread_name.hpp"

namespace kvstore::mvcc {

using leveldb::Status;

StagedDb::StagedDb(std::unique_ptr<leveldb::DB> inner, const Limits& limits, Barrier barrier)
    : inner_(std::move(inner)),
      limits_(limits),
      barrier_(std::move(barrier)),
      layers_(std::make_shared<Layers>(Layers{std::make_shared<Stage>(), {}, snapshot_of_inner()})),
      thread_([this] { run(); }) {
  platform::set_thread_name(thread_, "kvstore-stages");
}

StagedDb::~StagedDb() {
  {
    Lock lock(mutex_);
    (void)drain(lock);  // what is lost, the next start takes from the log
    is_ending_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

// --- writes

Status StagedDb::Write(const leveldb::WriteOptions& options, leveldb::WriteBatch* batch) {
  Status status = take(*batch);
  if (status.ok() && options.sync) status = drain();
  if (!status.ok() || !options.sync) return status;
  // LevelDB's log is written in order: with this batch everything before it is durable.
  leveldb::WriteBatch nothing;
  Status synced = inner_->Write(options, &nothing);
  const Lock lock(mutex_);
  if (!synced.ok()) fail(synced);
  return synced;
}

Status StagedDb::take(leveldb::WriteBatch& batch) {
  const std::lock_guard writers_lock(writers_mutex_);
  Lock lock(mutex_);
  return batch.ApproximateSize() < limits_.bytes ? stage(batch, lock) : write_directly(batch, lock);
}

Status StagedDb::stage(const leveldb::WriteBatch& batch, Lock& lock) {
  const auto is_full = [this] { return layers_->open->bytes() >= limits_.bytes; };
  changed_.wait(lock, [&] { return !outcome_.ok() || !is_full(); });
  if (!outcome_.ok()) return outcome_;
  const bool is_first = is_open_stage_empty();
  if (is_first) due_ = Clock::now() + limits_.age;
  try {
    layers_->open->add(batch);
  } catch (const std::bad_alloc&) {
    fail(Status::IOError("out of memory during a write"));
  }
  if (is_first || is_full()) changed_.notify_all();
  return outcome_;
}

Status StagedDb::write_directly(leveldb::WriteBatch& batch, Lock& lock) {
  if (!drain(lock).ok()) return outcome_;
  if (const Status written = store(batch); !written.ok()) {
    fail(written);
  } else {
    // With a new stage: a reader may be about to combine the old one with what was stored before.
    set_layers({std::make_shared<Stage>(), {}, snapshot_of_inner()});
  }
  return outcome_;
}

Status StagedDb::store(leveldb::WriteBatch& batch) {
  const Status passed = barrier_ ? barrier_() : Status::OK();
  return passed.ok() ? inner_->Write({}, &batch) : passed;
}

void StagedDb::fail(const Status& why) {
  if (outcome_.ok()) outcome_ = why;
  changed_.notify_all();
}

Status StagedDb::drain() {
  Lock lock(mutex_);
  return drain(lock);
}

Status StagedDb::drain(Lock& lock) {
  const std::uint64_t goal =
      stored_stages_ + (layers_->closed != nullptr ? 1 : 0) + (is_open_stage_empty() ? 0 : 1);
  due_ = {};
  changed_.notify_all();
  changed_.wait(lock, [&] { return !outcome_.ok() || stored_stages_ >= goal; });
  return outcome_;
}

void StagedDb::CompactRange(const leveldb::Slice* begin, const leveldb::Slice* end) {
  if (drain().ok()) inner_->CompactRange(begin, end);
}

// --- the thread

void StagedDb::run() {
  leveldb::WriteBatch batch;
  for (Lock lock(mutex_); !is_ending_;) {
    if (!outcome_.ok() || is_open_stage_empty()) {
      changed_.wait(lock);
    } else if (layers_->open->bytes() < limits_.bytes && Clock::now() < due_) {
      changed_.wait_for(lock, due_ - Clock::now());
    } else {
      try {
        close_stage();
        store_closed_stage(batch, lock);
      } catch (const std::bad_alloc&) {
        if (!lock) lock.lock();
        fail(Status::IOError("out of memory during a write"));
      }
    }
  }
}

void StagedDb::close_stage() {
  set_layers({std::make_shared<Stage>(), layers_->open, layers_->stored});
  changed_.notify_all();
}

void StagedDb::store_closed_stage(leveldb::WriteBatch& batch, Lock& lock) {
  const auto closed = layers_->closed;
  lock.unlock();
  batch.Clear();
  closed->copy_to(batch);
  const Status status = store(batch);
  auto stored = snapshot_of_inner();
  lock.lock();
  if (!status.ok()) return fail(status);
  set_layers({layers_->open, {}, std::move(stored)});
  ++stored_stages_;
  changed_.notify_all();
  const std::lock_guard of_layers(layers_mutex_);
  std::erase_if(outdated_, [](const auto& each) { return each.first.expired(); });
  outdated_.emplace_back(closed, closed->bytes());
}

// --- reads

std::size_t StagedDb::outdated_bytes() const {
  const std::lock_guard lock(layers_mutex_);
  std::size_t sum = 0;
  for (const auto& [stage, bytes] : outdated_)
    sum += stage.expired() ? 0 : bytes;
  return sum;
}

std::shared_ptr<const Layers> StagedDb::layers() const {
  const std::lock_guard lock(layers_mutex_);
  return layers_;
}

void StagedDb::set_layers(Layers layers) {
  auto other = std::make_shared<const Layers>(std::move(layers));  // the old ones end unlocked
  const std::lock_guard lock(layers_mutex_);
  layers_.swap(other);
}

std::shared_ptr<const leveldb::Snapshot> StagedDb::snapshot_of_inner() {
  return {inner_->GetSnapshot(), [db = inner_.get()](const leveldb::Snapshot* snapshot) {
            db->ReleaseSnapshot(snapshot);
          }};
}

StagedSnapshot StagedDb::snapshot_for(const leveldb::ReadOptions& options) const {
  if (options.snapshot == nullptr) return {*inner_, layers()};
  return static_cast<const StagedSnapshot&>(*options.snapshot);
}

const leveldb::Snapshot* StagedDb::GetSnapshot() {
  return std::make_unique<StagedSnapshot>(*inner_, layers()).release();
}

void StagedDb::ReleaseSnapshot(const leveldb::Snapshot* snapshot) {
  const std::unique_ptr<const StagedSnapshot> owned(static_cast<const StagedSnapshot*>(snapshot));
}

std::size_t StagedDb::bytes() const {
  const auto now = layers();
  return now->open->bytes() + (now->closed != nullptr ? now->closed->bytes() : 0);
}

}  // namespace kvstore::mvcc
