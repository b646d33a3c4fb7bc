// Applies the shares of the memory budget to the options of a member's parts.
#pragma once

#include <algorithm>

#include "raftkit/node_types.hpp"

#include "mvcc/store.hpp"
#include "platform/container.hpp"
#include "platform/memory_budget.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

inline constexpr std::size_t kBytesOfAQueuedRead = 1024;

[[nodiscard]] inline Readers::Limits limits_of_readers(const platform::MemoryBudget& memory) {
  using platform::Share;
  std::size_t most_threads = 16;
  memory.fit(most_threads, Share::kUnreadPages, Readers::kPageBytes);
  Readers::Limits limits;
  limits.threads = std::max<std::size_t>(2, std::min(platform::usable_cpus(), most_threads));
  memory.fit(limits.max_waiting, Share::kQueuedReads, kBytesOfAQueuedRead);
  memory.fit(limits.response_bytes, Share::kOneResponse);
  memory.fit(limits.building_bytes, Share::kOtherResponses);
  memory.fit(limits.held_bytes, Share::kUnreadResponses);
  memory.fit(limits.held_page_bytes, Share::kUnreadPages);
  // One client that does not read its pages must not hold up those of all others.
  memory.fit(limits.held_bytes_per_client, Share::kUnreadPages / 2);
  return limits;
}

inline void fit_into(const platform::MemoryBudget& memory, raftkit::NodeOptions& node) {
  using platform::Share;
  memory.fit(node.max_uncommitted_bytes, Share::kUnappliedEntries);
  memory.fit(node.max_inflight_bytes, Share::kEntriesInFlight);
  memory.fit(node.max_pending_bytes, Share::kRequests);
  memory.fit(node.max_pending_reads, Share::kQueuedReads, kBytesOfAQueuedRead);
  node.snapshot_bytes = memory.bytes(Share::kEntriesAtStart, node.snapshot_bytes);
  node.max_uncommitted_bytes = std::max(node.max_uncommitted_bytes, 2 * node.max_command_bytes);
  node.max_pending_bytes = std::max(node.max_pending_bytes, 2 * node.max_command_bytes);
  node.max_inflight_bytes = std::max(node.max_inflight_bytes, node.max_append_bytes);
}

inline void fit_into(const platform::MemoryBudget& memory, mvcc::StoreOptions& store) {
  using platform::Share;
  constexpr std::size_t bytes_of_an_index = std::size_t{16} << 10;
  memory.fit(store.batch_bytes, Share::kBatch);
  memory.fit(store.event_bytes, Share::kBatch);
  memory.fit(store.key_cache_bytes, Share::kKeyCache);
  memory.fit(store.database.cache_bytes, Share::kBlockCache);
  memory.fit(store.database.write_buffer_bytes, Share::kWriteBuffer);
  auto tables = static_cast<std::size_t>(store.database.open_tables);
  memory.fit(tables, Share::kTableIndexes, bytes_of_an_index);
  store.database.open_tables = static_cast<int>(tables);
}

}  // namespace kvstore
