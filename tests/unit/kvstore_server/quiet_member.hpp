// A member with a real store and a status that the test sets.
#pragma once

#include <memory>

#include "../kvstore/machine.hpp"
#include "rpc/service_context.hpp"

namespace kvstore::test {

/// Answers reads at once. Owner: one thread at a time.
class QuietReplica final : public Replica {
 public:
  QuietReplica() {
    status_now.id = raftkit::NodeId{0xab};
    status_now.leader = raftkit::NodeId{2};
    status_now.membership = std::make_shared<const raftkit::Membership>();
  }

  void propose(raftkit::Bytes /*command*/, ProposeDone done) override {
    done(raftkit::Errc::no_leader, {});
  }
  void read_index(ReadDone done) override {
    if (!is_silent) done(reads_fail_with);
  }
  [[nodiscard]] raftkit::NodeStatus status() const override { return status_now; }

  raftkit::NodeStatus status_now;
  raftkit::error_code reads_fail_with;
  bool is_silent = false;
};

struct QuietMember {
  Machine machine;
  QuietReplica replica;
  std::shared_ptr<Readers> readers = std::make_shared<Readers>(Readers::Limits{});
  ServiceContext context{replica, *machine, *readers, "3.4.23"};
};

}  // namespace kvstore::test
