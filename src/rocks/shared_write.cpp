#include "rocks/shared_write.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "rocks/batch.hpp"

namespace raftkit::rocks {

void SharedWrite::add(rocksdb::WriteBatch& batch, Position position, std::uint64_t cluster_time) {
  if (data_.empty() && batch.GetDataSize() >= kMostBytes) {
    complete_.emplace(std::move(batch));
  } else {
    if (data_.empty()) {
      data_.reserve(std::max(last_bytes_, batch.GetDataSize()));
      data_.resize(kBatchHeaderBytes);
    }
    data_.append(batch.Data(), kBatchHeaderBytes);
    count_ += batch.Count();
  }
  position_ = position;
  cluster_time_ = cluster_time;
}

bool SharedWrite::is_due() const {
  return is_over_ || complete_ || data_.size() >= kMostBytes;
}

Result<void> SharedWrite::store(Memtables& memtables) {
  if (!data_.empty()) {
    for (std::size_t at = 0; at < sizeof(count_); ++at)
      data_[kBatchHeaderBytes - sizeof(count_) + at] = static_cast<char>(count_ >> (8 * at));
    last_bytes_ = std::min(data_.size(), kMostBytes);
    complete_.emplace(std::exchange(data_, {}));
  }
  auto written = complete_ ? memtables.write(*complete_, position_, cluster_time_) : Result<void>();
  if (written) discard();
  return written;
}

void SharedWrite::discard() {
  data_.clear();
  count_ = 0;
  complete_.reset();
}

void SharedWrite::set_command(Memtables* memtables) {
  const std::lock_guard lock(mutex_);
  of_command_ = memtables;
}

/// A command may have caught the exception of its read, so only `stored_for_read_` tells.
std::optional<Bytes> SharedWrite::during(Memtables& memtables,
                                         const std::function<Bytes()>& command) {
  std::optional<Bytes> answer;
  set_command(&memtables);
  try {
    answer = command();
  } catch (...) {
    set_command(nullptr);
    if (stored_for_read_) throw;
  }
  set_command(nullptr);
  if (std::exchange(stored_for_read_, {})) return answer;
  is_over_ = true;
  return std::nullopt;
}

void SharedWrite::before_read() {
  const std::lock_guard lock(mutex_);
  if (of_command_ == nullptr || is_over_) return;
  if (stored_for_read_) stored_for_read_ = store(*of_command_);
  if (!stored_for_read_) throw std::runtime_error(stored_for_read_.error().message());
  is_over_ = true;
}

}  // namespace raftkit::rocks
