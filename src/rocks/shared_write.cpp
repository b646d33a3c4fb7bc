#include "rocks/shared_write.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "raftkit/detail/endian.hpp"

#include "base/beside_commands.hpp"
#include "base/no_throw.hpp"
#include "rocks/batch.hpp"

namespace raftkit::rocks {

void SharedWrite::add(rocksdb::WriteBatch& batch, Index index, std::uint64_t cluster_time) {
  if (data_.empty() && batch.GetDataSize() >= kMostBytes) {
    whole_.emplace(std::move(batch));
  } else {
    if (data_.empty()) {
      constexpr std::size_t own_row_bytes = 128;
      data_.reserve(std::max(last_bytes_, batch.GetDataSize() + own_row_bytes));
      data_.resize(kBatchHeaderBytes);
    }
    data_.append(batch.Data(), kBatchHeaderBytes);
    count_ += batch.Count();
  }
  index_ = index;
  cluster_time_ = cluster_time;
}

bool SharedWrite::is_due() const {
  return is_over_ || whole_ || data_.size() >= kMostBytes;
}

Result<void> SharedWrite::store(const Target& target) {
  if (!data_.empty()) {
    store_little_endian(std::span(data_).subspan(kBatchHeaderBytes - sizeof(count_)), count_);
    whole_.emplace(std::exchange(data_, {}));
  }
  if (!whole_) return {};
  if (!position_) {
    const auto position = target.rows.complete(target.database, *whole_, index_);
    if (!position) return position.error();
    position_ = *position;
  }
  if (auto done = target.memtables.write(*whole_, *position_, cluster_time_); !done) return done;
  target.rows.on_written(*position_);
  last_bytes_ = std::min(whole_->GetDataSize(), kMostBytes);
  discard();
  return {};
}

void SharedWrite::discard() {
  data_.clear();
  count_ = 0;
  whole_.reset();
  position_.reset();
}

void SharedWrite::set_command(const Target* target) {
  const std::lock_guard lock(mutex_);
  of_command_ = target;
  thread_of_command_ = std::this_thread::get_id();
}

/// A command may have caught the exception of its read, so only `stored_for_read_` tells.
std::optional<Bytes> SharedWrite::during(const Target& target,
                                         const std::function<Bytes()>& command) {
  std::optional<Bytes> answer;
  set_command(&target);
  try {
    answer = command();
  } catch (...) {
    set_command(nullptr);
    if (stored_for_read_) throw;
  }
  set_command(nullptr);
  if (stored_for_read_) return answer;
  is_over_ = true;
  if (has_stale_reader_) throw std::runtime_error(stored_for_read_.error().message());
  return std::nullopt;
}

/// Another thread may or may not work for the command. So it must get no exception, and the command
/// may neither count nor run again.
void SharedWrite::before_read() {
  if (is_over_ || base::BesideCommands::is_marked()) return;
  const std::lock_guard lock(mutex_);
  if (of_command_ == nullptr || is_over_) return;
  if (stored_for_read_)
    stored_for_read_ =
        base::no_throw(Errc::state_machine_failed, [this] { return store(*of_command_); });
  is_over_ = stored_for_read_.has_value();
  if (is_over_) return;
  if (std::this_thread::get_id() == thread_of_command_)
    throw std::runtime_error(stored_for_read_.error().message());
  has_stale_reader_ = true;
}

}  // namespace raftkit::rocks
