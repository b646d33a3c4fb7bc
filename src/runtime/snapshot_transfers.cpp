#include "runtime/snapshot_transfers.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/no_throw.hpp"
#include "runtime/group.hpp"
#include "runtime/snapshot_room.hpp"

namespace raftkit::runtime {

namespace {

/// Tells the driver how far the transport has read.
class Counted final : public SnapshotSource {
 public:
  Counted(std::unique_ptr<SnapshotSource> inner, Group& group, NodeId peer)
      : inner_(std::move(inner)),
        engine_(group.engine()),
        group_(group.weak_from_this()),
        peer_(peer) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return inner_->meta(); }
  [[nodiscard]] bool is_prepared() const override { return inner_->is_prepared(); }
  void prepare() override { inner_->prepare(); }
  [[nodiscard]] std::uint64_t state_bytes() const override { return inner_->state_bytes(); }
  Result<std::size_t> read(std::span<std::byte> buffer) override {
    auto count = inner_->read(buffer);
    if (!count) return count;
    read_bytes_ += *count;
    const std::uint64_t left = std::max(state_bytes(), read_bytes_) - read_bytes_;
    // The group must not end on a thread of the transport, so only the strand may own it.
    engine_.in_strand({nullptr, [weak = group_, peer = peer_, left] {
                         if (const auto group = weak.lock())
                           group->driver().snapshot_advanced(peer, left);
                       }});
    return count;
  }

 private:
  std::unique_ptr<SnapshotSource> inner_;
  Engine& engine_;
  std::weak_ptr<Group> group_;
  NodeId peer_;
  std::uint64_t read_bytes_ = 0;
};

}  // namespace

void SnapshotTransfers::send(Envelope request, SnapshotGate::Source source) {
  auto guarded = base::no_throw(Errc::state_machine_failed, [&] {
    if (!source) return std::move(source);
    std::get<SnapshotRequest>(request.message).state_bytes = (*source)->state_bytes();
    return gate_->guard(
        std::make_unique<Counted>(*std::move(source), group_, hub::receiver_of(request)));
  });
  group_.in_strand([this, request = std::move(request), guarded = std::move(guarded)]() mutable {
    begin(std::move(request), std::move(guarded));
  });
}

void SnapshotTransfers::begin(Envelope request, SnapshotGate::Source source) {
  if (group_.phase() == Group::Phase::stopped ||
      !group_.engine().hub().begin_transfer(group_.id(), request.to))
    return;
  const std::string peer = to_string(hub::receiver_of(request));
  if (!group_.replica().driver().is_sound()) source = Errc::damaged;  // since the capture
  if (!source) {
    group_.checks().on_transfer_failed(source.error());
    group_.log().log(LogLevel::warn,
                     "snapshot_unavailable",
                     "cannot read the snapshot that a follower needs",
                     {{"peer", peer}, {"error", source.error().message()}});
    return group_.engine().hub().end_transfer(request.to, source.error());
  }
  const Index last = std::get<SnapshotRequest>(request.message).snapshot.last.index;
  group_.log().log(LogLevel::info,
                   "snapshot_send",
                   request.term == driver::kRepairTerm
                       ? "sending a snapshot to a damaged member"
                       : "sending a snapshot to a follower whose entries were compacted away",
                   {{"peer", peer}, {"index", to_string(last)}});
  const auto log_outcome = [weak = group_.weak_from_this(), peer](const Result<void>& outcome) {
    const auto group = weak.lock();
    if (group == nullptr || group->phase() == Group::Phase::stopped) return;
    if (!outcome) group->checks().on_transfer_failed(outcome.error());
    group->log().log(
        outcome ? LogLevel::info : LogLevel::warn,
        "snapshot_sent",
        outcome ? "the follower has received the snapshot"
                : "the snapshot could not be sent to the follower",
        {{"peer", peer}, {"error", outcome ? std::string() : outcome.error().message()}});
  };
  group_.engine().send_snapshot(std::move(request), *std::move(source), log_outcome);
}

SnapshotGate::Sink SnapshotTransfers::accept(const Envelope& envelope, std::shared_ptr<void> slot) {
  const auto* request = std::get_if<SnapshotRequest>(&envelope.message);
  if (request == nullptr) return Errc::malformed;
  const NodeStatus now = group_.status().copy();
  if (envelope.term == driver::kRepairTerm) {
    if (!wants_state_ || is_receiving_state())
      return Error(Errc::not_leader, "this member needs no further snapshot for a repair");
    slot = std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(
        std::move(slot), receiving_state_);
  } else if (lacks_entries_) {
    return Error(Errc::not_leader, "this member follows no leader until its log is repaired");
  } else if (envelope.term < now.term) {
    return Error(Errc::not_leader, "the sender's term is stale");
  } else if (request->snapshot.last.index <= now.commit) {
    // Nothing can make this node go back to it, so its content need not come; but the leader waits
    // to hear how far this node is.
    group_.engine().deliver(envelope);
    return Error(Errc::invalid_argument, "the log is already ahead of this snapshot");
  }
  const MembershipPtr& members = request->snapshot.membership;
  if (group_.is_witness() && (members == nullptr || !members->is_witness(now.id)))
    return Error(Errc::is_witness, "a witness takes no snapshot that has content");
  if (now.log_full)
    return Error(Errc::out_of_space, "the snapshot is refused because the log's disk is full");
  group_.log().log(LogLevel::info,
                   "snapshot_receive",
                   "receiving a snapshot",
                   {{"from", to_string(hub::sender_of(envelope))},
                    {"index", to_string(request->snapshot.last.index)}});
  const auto on_no_space = [this, weak = group_.weak_from_this()](const Error& error) {
    group_.log().log(LogLevel::error,
                     "snapshot_no_space",
                     "this member cannot catch up, and waits for disk space: " + error.message());
    // The group must not end on a thread of the transport, so only the strand may own it.
    group_.engine().in_strand(
        {nullptr, [weak] {
           if (const auto group = weak.lock())
             group->ask([](driver::Driver& driver) { driver.retention().shrink_log(); });
         }});
  };
  const auto create = [&] {
    return create_if_room(group_.snapshots(), *request, restores_by_copy_, on_no_space);
  };
  return base::no_throw(Errc::io_error, [&] {
    return gate_->guard(request->snapshot.last, create, std::move(slot));
  });
}

bool SnapshotTransfers::admit(EntryId last) {
  return gate_->take_stored(last) || last.index <= group_.status().copy().commit;
}

}  // namespace raftkit::runtime
