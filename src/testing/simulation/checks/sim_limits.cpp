#include "testing/simulation/checks/sim_limits.hpp"

#include <algorithm>

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

/// Larger limits would take too long to fill.
constexpr std::size_t kMostBytes = 50'000;
constexpr std::size_t kMostReads = 100;

/// Makes more requests at once than a node's limits allow.
class Filling {
 public:
  Filling(SimWorld& world, SimReplica& node) : world_(world), node_(node) {}

  void with_proposals() {
    const std::size_t limit = world_.settings.node.max_pending_bytes;
    if (limit > kMostBytes) return;
    driver::Proposals twin({.pending_bytes = limit});  // as in a new node
    bool fits = true;
    // Ever smaller ones, so that in the end there is no room for anything.
    for (std::size_t padding = limit / 4;; padding /= 8) {
      for (fits = true; fits;) {
        const Bytes payload = world_.spare_command(node_, padding);
        twin.add({EntryType::normal, payload},
                 [&fits](error_code, const driver::Proposed&) { fits = false; });
        node_.propose(payload,
                      [done = expect("proposals", fits)](error_code code, const ProposeResult&) {
                        done(code);
                      });
      }
      if (padding == 0) return;
    }
  }

  void with_reads() {
    const std::size_t limit = world_.settings.node.max_pending_reads;
    for (std::size_t count = 0; count <= limit && limit <= kMostReads; ++count)
      node_.read([] {}, expect("reads", count < limit));
  }

  /// A leader takes a command as large as its limit only if it counts nothing else.
  void with_largest() {
    const std::size_t limit = world_.settings.node.max_uncommitted_bytes;
    if (limit > kMostBytes) return;
    ++open_;
    node_.propose(world_.spare_command(node_, limit),
                  [this, term = node_.driver().term()](error_code code, const ProposeResult&) {
                    --open_;
                    require(!code || !node_.leads() || node_.driver().term() != term,
                            "limit accounting: leader ",
                            node_.id(),
                            " refuses one large command, although nothing else is pending: ",
                            code.message());
                  });
  }

  void await_answers() {
    world_.await(
        seconds(16), "a request is not answered", [this] { return open_ == 0; }, kLongestCall);
  }

 private:
  SimReplica::Done expect(const char* what, bool fits) {
    ++open_;
    return [this, what, fits](error_code code) {
      --open_;
      require(fits == (code != Errc::overloaded),
              "limit accounting: node ",
              node_.id(),
              fits ? " accepts fewer " : " accepts more ",
              what,
              " at once than its limit allows, although nothing was pending");
    };
  }

  SimWorld& world_;
  SimReplica& node_;
  std::size_t open_ = 0;
};

bool is_quiet(const SimReplica* node) {
  if (!node->is_up() || node->host().metrics().proposals_pending > 0) return false;
  const RaftStatus status = node->driver().status();
  return std::ranges::all_of(node->group().members(), [&](const SimReplica* other) {
    const auto its = std::ranges::find(status.progress, other->id(), &ProgressStatus::node);
    const bool counts = other != node && its != status.progress.end() &&
                        (its->inflight_messages > 0 || its->inflight_full);
    return !counts && node->host().transport().all_queued_bytes(other->id()) == 0;
  });
}

}  // namespace

void check_limits(SimWorld& world) {
  const SimGroup& group = world.group({});
  world.await(seconds(10),
              "pending proposals, queued bytes or in-flight messages do not drop to zero",
              [&] { return std::ranges::all_of(group.members(), is_quiet); });
  for (SimReplica* node : group.serving()) {
    if (!node->is_up()) continue;
    Filling filling(world, *node);
    filling.with_reads();
    filling.with_proposals();
    filling.await_answers();
    if (node == group.settled_leader()) filling.with_largest();
    filling.await_answers();
  }
}

}  // namespace raftkit::testing
