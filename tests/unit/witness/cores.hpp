// A group of RawNodes with witnesses in one thread, whose members can be lost and whose disks can
// hang.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "raftkit/raw_node.hpp"

#include "unit/witness/shapes.hpp"

namespace raftkit::test::witness {

struct Core {
  RaftOptions options;
  RawNode node;
  HardState hard_state = {};
  std::map<Index, Entry> disk = {};
  std::deque<PersistBatch> writes = {};  ///< that are not durable yet
  std::vector<Entry> applied = {};
  std::vector<ReadReady> reads = {};
  std::vector<FetchRequest> fetches = {};
  std::optional<Error> failure = {};  ///< the last error of step()
  bool wants_snapshot = false;
  bool is_lost = false;  ///< it gets neither ticks nor messages
  bool is_hung = false;  ///< the next write of entries waits, and so do all writes after it
};

class Cores {
 public:
  using Tune = std::function<void(RaftOptions&)>;

  /// Member 1 leads, and all members hold its whole log.
  explicit Cores(Shape shape, Tune tune = {});

  enum class As : std::uint8_t { data_member, witness };
  /// Starts a node that is no founder. Its log begins with the founding membership.
  void start(std::uint64_t id, As role);
  /// The node loses the writes that are not durable.
  void restart(std::uint64_t id);
  void lose(const Ids& ids);
  /// As lose(), and member 1 sees the connections break.
  void disconnect(const Ids& ids);
  void hang(const Ids& ids);
  /// Undoes lose() and hang().
  void mend(const Ids& ids);

  /// Lets everything happen that needs no time.
  void settle();
  void tick(int count = 1);
  void tick_only(std::uint64_t id, int count = 1);
  /// Ticks until the condition holds. Returns false if it does not hold after `most` ticks.
  [[nodiscard]] bool within(int most, const std::function<bool()>& condition);

  /// Proposes the command, settles, and returns the index of its entry.
  Index propose(const std::string& command, std::uint64_t leader = 1);
  /// Proposes a change of one member to member 1, and settles.
  error_code change(MemberOperation operation, std::uint64_t id);

  [[nodiscard]] Core& core(std::uint64_t id) { return cores_.at(id); }
  [[nodiscard]] RaftStatus status(std::uint64_t id) const { return cores_.at(id).node.status(); }
  [[nodiscard]] bool leads(std::uint64_t id) const { return status(id).role == Role::leader; }
  /// Returns the ID of a leader that is not lost, or 0.
  [[nodiscard]] std::uint64_t leader() const;
  [[nodiscard]] bool relies(std::uint64_t id = 1) const { return status(id).relies_on_witness; }
  /// Returns how many stored entries have this type.
  [[nodiscard]] std::size_t stored(std::uint64_t id, EntryType type) const;

  /// Returns the messages of this kind in `sent`. 0 stands for any member.
  template <class Kind>
  [[nodiscard]] std::vector<Kind> messages(std::uint64_t from, std::uint64_t to) const {
    std::vector<Kind> found;
    for (const Envelope& envelope : sent) {
      const auto* message = std::get_if<Kind>(&envelope.message);
      if (message != nullptr && (from == 0 || envelope.from.value == from) &&
          (to == 0 || envelope.to.value == to))
        found.push_back(*message);
    }
    return found;
  }
  /// Returns the entries in the appends of `sent` to this member.
  [[nodiscard]] std::vector<Entry> entries_sent_to(std::uint64_t id) const;

  std::vector<Envelope> sent;  ///< between different members, including the lost messages
  std::function<bool(const Envelope&)> loses = [](const Envelope&) { return false; };

 private:
  bool take_ready(Core& core);
  bool write(Core& core);
  static void fetch(Core& core, const FetchRequest& request);
  void deliver(Envelope envelope);

  MembershipPtr founders_;
  Tune tune_;
  std::map<std::uint64_t, Core> cores_;
  std::vector<Envelope> network_;
};

}  // namespace raftkit::test::witness
