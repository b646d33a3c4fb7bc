// The StateMachine of a typed machine whose state is in memory.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "typed/runner.hpp"

namespace raftkit::typed {

class MemoryRows final : public Rows {
 public:
  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override;
  [[nodiscard]] RowList scan(const ScanRange& range) const override;
  void put(std::string_view key, std::string_view value) override {
    all.insert_or_assign(std::string(key), value);
  }
  void erase(std::string_view key) override { all.erase(std::string(key)); }

  std::map<std::string, std::string, std::less<>> all;
};

/// It has no sessions. In tests, it also holds the rows of a machine on a database. Threads: as for
/// StateMachine.
class MemoryMachine final : public StateMachine {
 public:
  /// `now` returns the cluster time for a query.
  MemoryMachine(const detail::MachineType& type, GroupId group, std::function<std::uint64_t()> now);

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override;
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
    return runner_.next_tick(own_);
  }
  [[nodiscard]] CommandVersions command_versions() const override { return versions_; }
  [[nodiscard]] std::uint32_t digest_version() const override { return 1; }

  [[nodiscard]] std::string save() const;
  [[nodiscard]] Result<void> load(std::string_view saved);

 private:
  [[nodiscard]] std::string encoded_state() const;
  void drop_fields_above_written(std::uint32_t level) const;

  CommandVersions versions_;
  std::function<std::uint64_t()> now_;
  mutable Runner runner_;
  mutable MemoryRows data_;
  mutable MemoryRows own_;
  mutable std::uint32_t written_level_ = 0;  // The fields above it do not count.
};

}  // namespace raftkit::typed
