// The empty state machine of witnesses.
#include <memory>
#include <span>
#include <string>

#include "raftkit/state_machine.hpp"

namespace raftkit {

namespace {

/// Its snapshots have no content. They let a witness compact its log like any other member.
class WitnessStateMachine final : public StateMachine {
 public:
  void apply(std::span<const Command> /*commands*/,
             EntryId /*last*/,
             std::span<Bytes> /*results*/) override {}
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    return make_snapshot_source(meta, {});
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& /*meta*/) override {
    return make_snapshot_sink([](const std::string& /*content*/) { return Result<void>(); });
  }
};

}  // namespace

StateMachine& witness_state_machine() {
  static WitnessStateMachine machine;
  return machine;
}

}  // namespace raftkit
