#include "mvcc/values/damage.hpp"

#include <utility>

#include "raftkit/detail/text.hpp"

namespace kvstore::mvcc {

raftkit::Error Damage::report(std::string what, std::string_view key) {
  constexpr std::size_t most_lines = 1000;
  if (!key.empty()) what += " (at the key " + quoted_key(key) + ")";
  std::unique_lock lock(mutex_);
  ++count_;
  const bool is_new = logged_.size() < most_lines && logged_.insert(what).second;
  lock.unlock();
  if (is_new) log_->log(raftkit::LogLevel::error, "store_damaged", what);
  return {raftkit::Errc::corrupt_data, std::move(what)};
}

bool Damage::is_known() const {
  const std::lock_guard lock(mutex_);
  return !logged_.empty();
}

std::uint64_t Damage::report_count() const {
  const std::lock_guard lock(mutex_);
  return count_;
}

void Damage::forget(std::uint64_t count) {
  {
    const std::lock_guard lock(mutex_);
    if (count != count_ || logged_.empty()) return;
    logged_.clear();
  }
  log_->log(raftkit::LogLevel::info, "store_intact", "the whole store can be read again");
}

std::string quoted_key(std::string_view key) {
  constexpr std::size_t longest = 512;
  std::string text = "'";
  for (const char each : key.substr(0, longest)) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte >= ' ' && byte <= '~' && byte != '\'' && byte != '\\') {
      text += each;
    } else {
      text += raftkit::format_text("\\x{:02x}", byte);
    }
  }
  return text + (key.size() > longest ? "'..." : "'");
}

}  // namespace kvstore::mvcc
