#include "testing/simulation/sim_limits.hpp"

#include <algorithm>
#include <memory>
#include <optional>

#include "testing/check.hpp"

namespace raftkit::testing {

namespace {

/// Larger limits would take too long to fill.
constexpr std::size_t kMostBytes = 50'000;
constexpr std::size_t kMostReads = 100;

/// One request, and what became of it.
using PendingAnswer = std::shared_ptr<std::optional<error_code>>;

template <class Answer>
auto answer_to(const PendingAnswer& outcome) {
  return [outcome](error_code code, const Answer&) { *outcome = code; };
}

bool is_refused(const PendingAnswer& outcome) {
  return *outcome && **outcome == Errc::overloaded;
}

/// Asks for something until it is too much, and a new node's `twin` for the same.
class Filling {
 public:
  explicit Filling(SimCluster& cluster) : cluster_(cluster) {}

  void with_proposals(SimNode& node, const SpareCommands& command) {
    const std::size_t limit = node.driver_options().max_pending_bytes;
    if (limit > kMostBytes) return;
    driver::Proposals twin({.pending_bytes = limit});
    // Ever smaller ones, so that in the end there is no room for anything.
    for (std::size_t padding = limit / 4;; padding /= 8) {
      bool is_taken = true;
      while (is_taken) {
        const Bytes payload = command(node, padding);
        const auto expected = std::make_shared<std::optional<error_code>>();
        twin.add({EntryType::normal, payload}, answer_to<driver::Proposed>(expected));
        const PendingAnswer outcome = begin();
        node.propose(payload, answer_to<driver::Proposed>(outcome));
        is_taken = !is_refused(expected);
        compare(node, "proposals", is_taken, !is_refused(outcome));
      }
      if (padding == 0) return;
    }
  }

  void with_reads(SimNode& node) {
    const std::size_t limit = node.driver_options().max_pending_reads;
    if (limit > kMostReads) return;
    for (std::size_t count = 0; count <= limit; ++count) {
      const PendingAnswer outcome = begin();
      node.read_index(answer_to<Index>(outcome));
      compare(node, "reads", count < limit, !is_refused(outcome));
    }
  }

  void await_answers() {
    within(cluster_, seconds(16), "a request is not answered", [this] {
      return std::all_of(
          open_.begin(), open_.end(), [](const PendingAnswer& each) { return each->has_value(); });
    });
    open_.clear();
  }

 private:
  PendingAnswer begin() {
    return open_.emplace_back(std::make_shared<std::optional<error_code>>());
  }

  static void compare(const SimNode& node, const char* what, bool expected, bool is_taken) {
    require(expected == is_taken,
            "limit accounting: node ",
            node.id(),
            is_taken ? " accepts more " : " accepts fewer ",
            what,
            " at once than its limit allows, although nothing was pending");
  }

  SimCluster& cluster_;
  std::vector<PendingAnswer> open_;
};

/// A leader takes a command as large as its limit only if it counts nothing else.
void propose_largest(SimCluster& cluster, const SpareCommands& command) {
  SimNode* const leader = cluster.settled_leader();
  if (leader == nullptr) return;
  const std::size_t limit = leader->driver_options().raft.max_uncommitted_bytes;
  if (limit > kMostBytes) return;
  const Term term = leader->driver().term();
  const auto outcome = std::make_shared<std::optional<error_code>>();
  leader->propose(command(*leader, limit), answer_to<driver::Proposed>(outcome));
  within(cluster, seconds(16), "a request is not answered", [&] { return outcome->has_value(); });
  const bool has_led = leader->leads() && leader->driver().term() == term;
  require(!*outcome || !**outcome || !has_led,
          "limit accounting: leader ",
          leader->id(),
          " refuses one large command, although nothing else is pending: ",
          *outcome ? (*outcome)->message() : std::string());
}

bool is_quiet(const SimNode& node, const std::vector<SimNode*>& members) {
  if (node.proposals_pending() > 0) return false;
  const auto is_member = [&](NodeId id) {
    return std::any_of(
        members.begin(), members.end(), [&](const SimNode* each) { return each->id() == id; });
  };
  const RaftStatus status = node.driver().status();
  return std::all_of(members.begin(),
                     members.end(),
                     [&](const SimNode* other) { return node.queued_bytes(other->id()) == 0; }) &&
         std::none_of(
             status.progress.begin(), status.progress.end(), [&](const ProgressStatus& progress) {
               const bool counts = progress.inflight_messages > 0 || progress.inflight_full;
               return counts && progress.node != node.id() && is_member(progress.node);
             });
}

}  // namespace

void check_limits(SimCluster& cluster, const SpareCommands& command) {
  if (cluster.is_cut_short()) return;
  within(cluster,
         seconds(10),
         "pending proposals, queued bytes or in-flight messages do not drop to zero",
         [&] {
           const auto members = cluster.members();
           return std::all_of(members.begin(), members.end(), [&](const SimNode* node) {
             return node->is_up() && is_quiet(*node, members);
           });
         });
  Filling filling(cluster);
  for (SimNode* node : cluster.members_up()) {
    filling.with_proposals(*node, command);
    filling.with_reads(*node);
    filling.await_answers();
  }
  propose_largest(cluster, command);
}

}  // namespace raftkit::testing
