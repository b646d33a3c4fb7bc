// A state machine on a disk in memory, as raftkit would drive it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <future>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "mvcc/hash/history_hash.hpp"
#include "proto/kvstore.pb.h"
#include "requests.hpp"
#include "responses/kv_responses.hpp"
#include "state_machine/kv_state_machine.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/result.hpp"
#include "streaming.hpp"
#include "support/snapshots.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test {

[[nodiscard]] inline Command command_of(const PutRequest& request) {
  Command command;
  *command.mutable_put() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const DeleteRangeRequest& request) {
  Command command;
  *command.mutable_delete_range() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const TxnRequest& request) {
  Command command;
  *command.mutable_txn() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const CompactionRequest& request) {
  Command command;
  *command.mutable_compaction() = request;
  return command;
}

[[nodiscard]] inline Command command_of(const LeaseGrantRequest& request) {
  Command command;
  *command.mutable_lease_grant() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const LeaseRevoke& request) {
  Command command;
  *command.mutable_lease_revoke() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const LeaseCheckpoints& request) {
  Command command;
  *command.mutable_lease_checkpoints() = request;
  return command;
}
[[nodiscard]] inline Command command_of(const FeatureLevelChange& request) {
  Command command;
  *command.mutable_feature_level() = request;
  return command;
}

[[nodiscard]] inline raftkit::SnapshotMeta meta_at(std::uint64_t index) {
  raftkit::SnapshotMeta meta;
  meta.last = {raftkit::Term{1}, raftkit::Index{index}};
  return meta;
}

/// How many raw records the store has, by table, with those that its history files stand for.
[[nodiscard]] inline std::map<char, std::size_t> records_of(const mvcc::View& view) {
  std::map<char, std::size_t> counts;
  const auto records = view.raw();
  for (records->SeekToFirst(); records->Valid(); records->Next()) {
    ++counts[records->key()[0]];
    if (records->key()[0] != mvcc::kBlockTable) continue;
    const auto expanded =
        view.expand_block(mvcc::view(records->key()), mvcc::view(records->value()));
    for (const auto& [key, value] : expanded.value())
      ++counts[key[0]];
  }
  return counts;
}

/// In steps of `step` bytes.
[[nodiscard]] inline std::uint32_t hash_of(std::shared_ptr<const mvcc::View> view,
                                           std::int64_t revision,
                                           std::size_t step = std::size_t{1} << 20) {
  mvcc::HistoryHash hash(std::move(view), revision);
  while (hash.step(step).value())
    continue;
  return hash.value();
}

class Machine {
 public:
  Machine() { open(); }

  void open() {
    mvcc::StoreOptions options;
    options.directory = "store";
    options.disk = disk_.get();
    options.database.write_buffer_bytes = write_buffer_bytes_;
    options.database.stages.bytes = write_buffer_bytes_ / 2;
    options.database.values = values_;
    options.database.history = history_;
    options.step_bytes = step_bytes_;
    options.quota_bytes = quota_bytes_;
    auto opened = KvStateMachine::open(options);
    if (!opened) throw std::runtime_error(opened.error().message());
    machine_ = *std::move(opened);
    index_ = applied();
  }
  void reopen() {
    machine_.reset();
    open();
  }
  /// Everything opened before is dead; what no sync covered may be lost.
  void lose_power(std::uint64_t seed, raftkit::testing::Survivors survivors) {
    disk_->lose_power(seed, survivors);
    reopen();
  }
  /// From the next open() on: small ones make LevelDB write tables, and new logs, all the time.
  void set_write_buffer_bytes(std::size_t bytes) { write_buffer_bytes_ = bytes; }
  /// From the next open() on: with small ones all range deletions are carried out in many steps.
  void set_step_bytes(std::size_t bytes) { step_bytes_ = bytes; }

  /// From the next open() on.
  void set_value_options(const mvcc::ValueOptions& values) { values_ = values; }
  void set_history_options(const mvcc::HistoryOptions& history) { history_ = history; }
  void set_quota_bytes(std::uint64_t bytes) { quota_bytes_ = bytes; }

  /// Of the entries from now on.
  void set_term(std::uint64_t term) { term_ = raftkit::Term{term}; }

  /// One batch, after `skipped` entries that are raftkit's own.
  std::vector<raftkit::Bytes> apply(const std::vector<Command>& commands,
                                    std::uint64_t skipped = 0) {
    std::vector<raftkit::Command> entries;
    index_ += skipped;
    for (const Command& command : commands) {
      entries.push_back({{term_, raftkit::Index{++index_}},
                         raftkit::Bytes::copy_of(command.SerializeAsString())});
    }
    std::vector<raftkit::Bytes> results(entries.size());
    machine_->apply(entries, {term_, raftkit::Index{index_}}, results);
    return results;
  }

  /// A batch of one. Errors: the RequestError.
  template <class Response, class Request>
  raftkit::Result<Response> apply_one(const Request& request) {
    Response response;
    const auto results = apply({command_of(request)});
    if (auto decoded = decode_result(results.front(), response); !decoded) return decoded.error();
    return response;
  }
  raftkit::Result<PutResponse> put(const PutRequest& request) {
    return apply_one<PutResponse>(request);
  }
  raftkit::Result<PutResponse> put(const std::string& key, const std::string& value) {
    return put(put_of(key, value));
  }
  raftkit::Result<DeleteRangeResponse> erase(const std::string& key,
                                             const std::string& range_end = "") {
    return apply_one<DeleteRangeResponse>(delete_of(key, range_end));
  }
  raftkit::Result<TxnResponse> txn(const TxnRequest& request) {
    return apply_one<TxnResponse>(request);
  }
  raftkit::Result<CompactionResponse> compact(std::int64_t revision) {
    return apply_one<CompactionResponse>(compaction_at(revision));
  }
  raftkit::Result<LeaseGrantResponse> grant(std::int64_t id, std::int64_t ttl = 60) {
    return apply_one<LeaseGrantResponse>(grant_of(id, ttl));
  }
  raftkit::Result<LeaseRevokeResponse> revoke(std::int64_t id, std::uint64_t expired_in_term = 0) {
    return apply_one<LeaseRevokeResponse>(revoke_of(id, expired_in_term));
  }
  /// With all that it takes, in term 1; 0 removes it.
  void set_checkpoint(std::int64_t id, std::int64_t seconds) {
    if (Level{machine_->feature_level().level} < kNewestLevel)
      apply({command_of(level_change(FeatureLevelChange::RAISE, number_of(kNewestLevel)))});
    apply({command_of(checkpoint_of(id, std::numeric_limits<std::int64_t>::max())),
           command_of(checkpoint_of(id, seconds))});
  }
  [[nodiscard]] raftkit::Result<RangeResponse> read(const RangeRequest& request) const {
    return evaluate(*view(), request);
  }
  [[nodiscard]] raftkit::Result<TxnResponse> read(const TxnRequest& request) const {
    Meter meter;
    auto message = KvResponses(*view(), meter, {}).of(request);
    if (!message) return message.error();
    TxnResponse response;
    (void)response.ParseFromString(
        test::drain(*message, [this] { return view(); }, kNoLimit).value());
    return response;
  }

  /// Waits for the thread that carries out deletions and removes history.
  void wait_until_compacted(std::int64_t revision) {
    do {
      std::promise<bool> done;
      machine_->async_compacted(revision, [&](const raftkit::Result<void>& outcome) {
        done.set_value(outcome.has_value());
      });
      if (!done.get_future().get()) throw std::runtime_error("compaction failed");
    } while (!view()->position().deletions.empty());
  }
  /// LevelDB has all that was applied, though not durably.
  void drain() const { view()->database().drain().value(); }
  /// The applied index that is durable from now on.
  std::uint64_t sync() {
    std::promise<raftkit::Result<raftkit::Index>> done;
    machine_->async_sync(
        [&](raftkit::Result<raftkit::Index> index) { done.set_value(std::move(index)); });
    return done.get_future().get().value().value;
  }

  [[nodiscard]] std::string capture(std::size_t piece = 4096) {
    auto source = machine_->capture(meta_at(index_));
    return raftkit::test::drain(**source, piece).value();
  }
  /// In pieces of `piece` bytes, as if it had been captured at `index`.
  raftkit::Result<void> restore(std::string_view stream,
                                std::uint64_t index,
                                std::size_t piece = 4096) {
    auto sink = machine_->restore(meta_at(index));
    if (!sink) return std::move(sink).error();
    for (; !stream.empty(); stream.remove_prefix(std::min(piece, stream.size()))) {
      const auto part = stream.substr(0, piece);
      const auto written = (*sink)->write(std::as_bytes(std::span(part.data(), part.size())));
      if (!written) return written;
    }
    auto committed = (*sink)->commit();
    if (committed) index_ = index;
    return committed;
  }

  [[nodiscard]] std::shared_ptr<const mvcc::View> view() const { return machine_->view(); }
  [[nodiscard]] std::uint64_t applied() { return machine_->applied_index().value().value; }
  [[nodiscard]] KvStateMachine& operator*() { return *machine_; }
  [[nodiscard]] raftkit::testing::MemoryDisk& disk() { return *disk_; }

 private:
  std::unique_ptr<raftkit::testing::MemoryDisk> disk_ =
      std::make_unique<raftkit::testing::MemoryDisk>();
  std::size_t write_buffer_bytes_ = std::size_t{64} << 10;
  std::size_t step_bytes_ = mvcc::StoreOptions().step_bytes;
  mvcc::ValueOptions values_;
  mvcc::HistoryOptions history_;
  std::uint64_t quota_bytes_ = std::uint64_t{2} << 30;
  std::unique_ptr<KvStateMachine> machine_;
  std::uint64_t index_ = 0;
  raftkit::Term term_{1};
};

[[nodiscard]] inline std::uint32_t hash_of(const Machine& machine) {
  return hash_of(machine.view(), machine.view()->revision());
}

/// For what the test only needs to have happened.
template <class Response>
void must(const raftkit::Result<Response>& result) {
  if (!result) throw std::runtime_error(result.error().message());
}

/// Why it was refused; empty if it was not.
template <class Response>
[[nodiscard]] std::optional<RequestError> refusal(const raftkit::Result<Response>& result) {
  return result ? std::nullopt : request_error(result.error());
}

}  // namespace kvstore::test
