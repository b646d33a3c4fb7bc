// What the services need of consensus.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <utility>

#include "raftkit/node.hpp"

namespace kvstore {

/// False while the member's disk is full or hangs: it neither follows the log nor helps a majority.
[[nodiscard]] inline bool can_write(const raftkit::NodeStatus& status) {
  return !status.log_full && !status.stalled;
}

/// Whether a change of the members may count on this member.
[[nodiscard]] inline bool is_of_use(const raftkit::NodeStatus& status) {
  return can_write(status) && status.health == raftkit::ReplicaHealth::sound;
}

/// In production a raftkit::Node; tests put their own in front of the services. Thread-safe.
class Replica {
 public:
  using ProposeDone = std::function<void(raftkit::error_code, raftkit::ProposeResult)>;
  using ReadDone = std::function<void(raftkit::error_code)>;
  using RequestDone = std::function<void(raftkit::error_code, raftkit::Bytes)>;
  using TransferDone = std::function<void(raftkit::error_code)>;
  using ChangeDone = std::function<void(raftkit::error_code, raftkit::MembershipPtr)>;

  virtual ~Replica() = default;

  /// Replicates a command; `done` gets the result of applying it here. Node::async_propose.
  virtual void propose(raftkit::Bytes command, ProposeDone done) = 0;
  /// `done` may read linearizably. Node::async_read_index.
  virtual void read_index(ReadDone done) = 0;
  /// Asks another member, beside the log. Node::async_request.
  virtual void request(raftkit::NodeId /*to*/, raftkit::Bytes /*request*/, RequestDone done) {
    done(raftkit::Errc::not_supported, {});
  }
  /// Has `target` lead. Node::async_transfer_leadership; not_supported unless there is a cluster.
  virtual void transfer_leadership(raftkit::NodeId /*target*/, TransferDone done) {
    done(raftkit::Errc::not_supported);
  }
  /// Changes who belongs to the cluster. Node::async_change_membership; not_supported as before.
  virtual void change_membership(raftkit::MembershipChange /*change*/, ChangeDone done) {
    done(raftkit::Errc::not_supported, nullptr);
  }
  [[nodiscard]] virtual raftkit::NodeStatus status() const = 0;
  /// Node::shrink_log.
  virtual void shrink_log() {}
  /// Node::async_compare; the status shows the result.
  virtual void compare() {}
  /// Node::repair_damage. The store verifies all that it reads, so it may keep serving.
  virtual void report_damage(const std::string& /*what*/) {}
  /// Node::report_intact.
  virtual void report_intact() {}
  /// The number of read rounds that took more than half a second.
  [[nodiscard]] virtual std::uint64_t slow_read_count() const { return 0; }
};

/// Hands everything to `node`, which must outlive it.
class NodeReplica final : public Replica {
 public:
  explicit NodeReplica(raftkit::Node& node) : node_(node) {}

  void propose(raftkit::Bytes command, ProposeDone done) override {
    node_.async_propose(std::move(command), std::move(done));
  }
  void read_index(ReadDone done) override {
    node_.async_read_index([slow = slow_reads_, began = Clock::now(), done = std::move(done)](
                               raftkit::error_code code, raftkit::Index) {
      if (Clock::now() - began > std::chrono::milliseconds(500)) ++*slow;
      done(code);
    });
  }
  void request(raftkit::NodeId to, raftkit::Bytes request, RequestDone done) override {
    node_.async_request(to, std::move(request), std::move(done));
  }
  void transfer_leadership(raftkit::NodeId target, TransferDone done) override {
    node_.async_transfer_leadership(target, std::move(done));
  }
  void change_membership(raftkit::MembershipChange change, ChangeDone done) override {
    node_.async_change_membership(std::move(change), std::move(done));
  }
  [[nodiscard]] raftkit::NodeStatus status() const override { return node_.status(); }
  void shrink_log() override { node_.shrink_log(); }
  void compare() override {
    node_.async_compare([](raftkit::error_code, const raftkit::DigestComparison&) {});
  }
  void report_damage(const std::string& what) override {
    node_.repair_damage(what, raftkit::UntilRepaired::keep_serving);
  }
  void report_intact() override { node_.report_intact(); }
  [[nodiscard]] std::uint64_t slow_read_count() const override { return *slow_reads_; }

 private:
  using Clock = std::chrono::steady_clock;

  raftkit::Node& node_;
  std::shared_ptr<std::atomic<std::uint64_t>> slow_reads_ =
      std::make_shared<std::atomic<std::uint64_t>>();
};

}  // namespace kvstore
