#include "typed/timers.hpp"

#include "raftkit/detail/endian.hpp"
#include "raftkit/health.hpp"

namespace raftkit::typed {

namespace {

constexpr std::string_view kQueuePrefix =
    "q";  // Then come the time and the key. The value is the command.
constexpr std::size_t kTimeBytes = 8;

/// The value of this row is the timer's time.
std::string row_of_key(std::string_view key) {
  return std::string("k").append(key);
}

std::string row_in_queue(std::string_view time, std::string_view key) {
  return std::string(kQueuePrefix).append(time).append(key);
}

}  // namespace

void Timers::set(Rows& rows, std::string_view key, std::uint64_t at, std::string_view command) {
  cancel(rows, key);
  const std::string time = big_endian(at);
  std::string row = row_in_queue(time, key);
  rows.put(row_of_key(key), time);
  rows.put(row, command);
  if (known_up_to_ && row > *known_up_to_) return;
  first_.insert(std::move(row));
  if (first_.size() <= 2 * kLoadedAtOnce) return;
  first_.erase(std::prev(first_.end()));
  known_up_to_ = *first_.rbegin();
}

void Timers::cancel(Rows& rows, std::string_view key) {
  const auto time = rows.get(row_of_key(key));
  if (!time) return;
  const std::string row = row_in_queue(*time, key);
  rows.erase(row_of_key(key));
  rows.erase(row);
  first_.erase(row);
}

std::optional<std::uint64_t> Timers::next(const Rows& rows) {
  if (first_.empty() && known_up_to_) {
    for (auto& row : rows.scan({kQueuePrefix, *known_up_to_, kLoadedAtOnce}))
      first_.insert(first_.end(), std::move(row.first));
    known_up_to_ = first_.size() == kLoadedAtOnce ? std::optional(*first_.rbegin()) : std::nullopt;
  }
  if (first_.empty()) return std::nullopt;
  return load_big_endian<std::uint64_t>(*first_.begin(), kQueuePrefix.size());
}

std::optional<std::string> Timers::take_due(Rows& rows, std::uint64_t now) {
  if (const auto at = next(rows); !at || *at > now) return std::nullopt;
  const std::string row = std::move(first_.extract(first_.begin()).value());
  auto command = rows.get(row);
  if (!command) throw StateDamaged("the row of a timer is missing");
  rows.erase(row);
  rows.erase(row_of_key(row.substr(kQueuePrefix.size() + kTimeBytes)));
  return command;
}

}  // namespace raftkit::typed
