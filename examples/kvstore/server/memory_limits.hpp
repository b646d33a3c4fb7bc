// Applies the shares of the memory budget to the options of a member's parts.
#pragma once

#include <algorithm>

#include "raftkit/node_types.hpp"

#include "grpc/request_memory.hpp"
#include "mvcc/store.hpp"
#include "platform/container.hpp"
#include "platform/memory_budget.hpp"
#include "rpc/readers.hpp"

namespace kvstore {

inline constexpr std::size_t kBytesOfAQueuedRead = 1024;

[[nodiscard]] inline Readers::Limits limits_of_readers(const platform::MemoryBudget& memory) {
  using platform::Share;
  std::size_t most_threads = 16;
  constexpr std::size_t bytes_of_a_thread = std::size_t{2} << 20;  // while it decodes and sorts
  memory.fit(most_threads, Share::kQueuedReads, bytes_of_a_thread);
  Readers::Limits limits;
  limits.threads = std::max<std::size_t>(2, std::min(platform::usable_cpus(), most_threads));
  memory.fit(limits.max_waiting, Share::kQueuedReads, kBytesOfAQueuedRead);
  memory.fit(limits.piece_bytes, Share::kResponsePieces);
  memory.fit(limits.whole_bytes, Share::kUndivided);
  return limits;
}

inline void fit_into(const platform::MemoryBudget& memory, RequestMemory& requests) {
  using platform::MemoryPool;
  using platform::Share;
  requests.large =
      MemoryPool::make(memory.bytes(Share::kLargeRequests, requests.large->limit_bytes()));
  requests.buffers =
      MemoryPool::make(memory.bytes(Share::kConnectionBuffers, requests.buffers->limit_bytes()));
  memory.fit(requests.of_known.limit_bytes, Share::kUnaskedRequests);
  memory.fit(requests.of_strangers.limit_bytes, Share::kUnaskedRequests / 4);
}

inline void fit_into(const platform::MemoryBudget& memory, raftkit::NodeOptions& node) {
  using platform::Share;
  memory.fit(node.max_uncommitted_bytes, Share::kUnappliedEntries);
  memory.fit(node.max_inflight_bytes, Share::kEntriesInFlight);
  // The requests have been admitted already, so the node must not refuse them.
  memory.fit(node.max_pending_bytes,
             Share::kLargeRequests + Share::kUnaskedRequests + Share::kConnections);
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
