// The state machine of the built-in workload: lists to which numbers are appended.
// Every answer depends on all earlier appends, so that no mistake stays unseen.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/state_machine.hpp"

#include "base/random.hpp"

namespace raftkit::testing {

/// A list, as far as anybody can tell it from another: its length, and a hash of what is in it.
struct ListValue {
  std::uint64_t length = 0;
  std::uint64_t hash = 0;

  void append(std::uint64_t number) {
    ++length;
    hash = (hash ^ number) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 29;
  }
  friend bool operator==(const ListValue&, const ListValue&) = default;
};

/// Appends `number`, which nobody else appends, to the list `key`.
struct ListCommand {
  std::uint8_t key = 0;
  std::uint64_t number = 0;

  /// `padding` bytes more, for the load's sake.
  [[nodiscard]] Bytes encode(std::size_t padding) const;
  /// Empty: not one of ours.
  [[nodiscard]] static std::optional<ListCommand> decode(const Bytes& payload);
};
[[nodiscard]] Bytes encode(const ListValue& value);
[[nodiscard]] std::optional<ListValue> decode_list_value(const Bytes& bytes);

/// The applied index, and the encoded list as of that index.
using ListAnswer = std::pair<Index, Bytes>;

inline constexpr std::size_t kLists = 8;
/// Not the clients': for proposals whose history nobody keeps.
inline constexpr std::uint8_t kSpareList = kLists - 1;
using Lists = std::array<ListValue, kLists>;

/// Owner: the node's apply worker.
class ListMachine final : public StateMachine {
 public:
  struct State {
    Index applied;
    Lists lists;
    std::uint64_t deviation = 0;  ///< a part of the state that no answer shows
    std::uint64_t deadline = 0;   ///< of the timer, or 0
    bool is_spoiled = false;
  };
  /// What a state machine on disk finds when its process starts again.
  struct Disk {
    State durable;
  };

  /// `disk` is null for a state machine in memory, and outlives this otherwise.
  ListMachine(Disk* disk, std::uint64_t seed, bool has_digest = false);

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override;
  [[nodiscard]] StateMachineKind kind() const override;
  [[nodiscard]] Result<Index> applied_index() override;
  [[nodiscard]] std::uint32_t digest_version() const override { return has_digest_ ? 1 : 0; }
  [[nodiscard]] CommandVersions command_versions() const override {
    return {.newest = newest_version_};
  }
  void async_sync(std::function<void(Result<Index>)> done) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override;
  [[nodiscard]] Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override;
  /// The query is the key of a list, as one byte. The answer is an encoded ListAnswer. With a
  /// second byte it is the list alone, which other commands do not change.
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& query) const override;
  [[nodiscard]] bool answers_queries_in_parallel() const override { return has_parallel_queries_; }

  /// The command appends to the spare list. Its number follows from that list's length, so a timer
  /// that fires twice appends one number twice.
  [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override;

  /// From now on, calls report damage when they happen to read it.
  void spoil();
  void diverge();
  /// The next result differs from that of other members, although the state does not.
  void reword_next_result() { rewords_ = true; }
  /// While this is set, apply() throws kInjectedFault.
  void set_failing(bool is_failing) { is_failing_ = is_failing; }
  /// While `faults`, which must outlive this, is not 0, a restore throws kInjectedFault.
  void fail_restores_while(const std::uint32_t& faults) { restore_faults_ = &faults; }
  void set_newest_version(std::uint32_t version) { newest_version_ = version; }
  void set_parallel_queries(bool are_parallel) { has_parallel_queries_ = are_parallel; }
  /// The clients' commands set a deadline, or make it earlier. It needs sessions with a clock.
  void set_timer(bool has_timer) { has_timer_ = has_timer; }
  /// Each snapshot has that many bytes more.
  void set_padding(std::size_t bytes) { padding_ = bytes; }
  static constexpr const char* kInjectedFault = "an injected fault";

  [[nodiscard]] const State& state() const { return state_; }

 private:
  [[nodiscard]] std::size_t snapshot_bytes() const {
    return deadline_offset() + (has_timer_ ? sizeof state_.deadline : 0) + padding_;
  }
  [[nodiscard]] std::size_t deadline_offset() const {
    return sizeof state_.lists + (has_digest_ ? sizeof state_.deviation : 0);
  }
  void review_deadline(const ListCommand& command, std::uint64_t time);

  Disk* disk_;
  base::Random random_;
  bool has_digest_;
  State state_;
  bool is_failing_ = false;
  bool rewords_ = false;
  bool has_timer_ = false;
  bool has_parallel_queries_ = false;
  const std::uint32_t* restore_faults_ = nullptr;
  std::uint32_t newest_version_ = 0;
  std::size_t padding_ = 0;
};

}  // namespace raftkit::testing
