// What the driver of a group asks for, and what its state machine and the transport report.
#include "base/no_throw.hpp"
#include "runtime/node_impl.hpp"
#include "runtime/snapshot_room.hpp"

namespace raftkit::runtime {

using base::no_throw;

// --- the log and the snapshot store

void Group::read_entries(const FetchRequest& request) {
  engine_->in_background([this, request] {
    auto entries = no_throw(Errc::storage_failed, [&] {
      return engine_->log().read({group_, request.first, request.last, request.max_bytes});
    });
    in_strand([this, id = request.id, entries = std::move(entries)]() mutable {
      if (!entries && entries.error() == Errc::corrupt_data &&
          engine_->options().health.max_repairs > 0) {
        engine_->scrubber().suspect_log(group_, entries.error());
        entries = Errc::unavailable;
      }
      replica_->fetched(id, std::move(entries));
    });
  });
}

void Group::drop_snapshot(EntryId last) {
  engine_->in_background([this, last] {
    const auto removed = no_throw(Errc::io_error, [&] { return snapshots_->remove(last); });
    if (!removed) {
      log_.log(LogLevel::warn,
               "snapshot_remove_failed",
               "an obsolete snapshot could not be removed",
               {{"error", removed.error().message()}});
    }
  });
}

// --- the state machine

void Group::apply(driver::ApplyBatch batch) {
  applies_on_strand_ ? apply_.apply_here(std::move(batch)) : apply_.apply(std::move(batch));
}

void Group::on_applied(driver::ApplyBatch batch, Result<void> outcome) {
  if (tracer_ != nullptr)
    outcome ? tracer_->on_applied(batch) : tracer_->on_skipped(batch.last.index);
  in_strand([this, batch = std::move(batch), outcome = std::move(outcome)]() mutable {
    driver().applied(std::move(batch), outcome);
  });
}

void Group::restore(const SnapshotMeta& snapshot) {
  log_.log(LogLevel::info,
           "snapshot_restore",
           "restoring the state machine from a snapshot",
           {{"index", to_string(snapshot.last.index)}});
  apply_.restore(snapshot);
}

void Group::on_restored(SnapshotMeta snapshot, Result<void> outcome) {
  if (tracer_ != nullptr)
    outcome ? tracer_->on_restored(snapshot) : tracer_->on_skipped(snapshot.last.index);
  in_strand([this, snapshot = std::move(snapshot), outcome = std::move(outcome)] {
    driver().restored(snapshot, outcome);
  });
}

void Group::save_snapshot(const SnapshotMeta& snapshot) {
  apply_.save(snapshot);
}

void Group::on_saved(SnapshotMeta snapshot, Result<void> outcome) {
  if (tracer_ != nullptr) tracer_->on_saved(snapshot, outcome);
  in_strand([this, snapshot = std::move(snapshot), outcome = std::move(outcome)] {
    log_saved(snapshot, outcome);
    driver().snapshot_saved(snapshot, outcome);
  });
}

// --- sending a snapshot

void Group::open_snapshot(Envelope request, const SnapshotMeta& current) {
  apply_.capture(std::move(request), current);
}

void Group::on_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) {
  auto guarded = no_throw(Errc::state_machine_failed, [&] {
    if (source) std::get<SnapshotRequest>(request.message).state_bytes = (*source)->state_bytes();
    return gate_->guard(std::move(source));
  });
  in_strand([this, request = std::move(request), guarded = std::move(guarded)]() mutable {
    send_captured(std::move(request), std::move(guarded));
  });
}

void Group::send_captured(Envelope request, Result<std::unique_ptr<SnapshotSource>> source) {
  if (life_ == Life::stopped || !engine_->hub().begin_transfer(group_, request.to)) return;
  const std::string peer = to_string(hub::receiver_of(request));
  if (!replica_->driver().is_sound()) source = Errc::damaged;  // since the capture
  if (!source) {
    on_transfer_failed(source.error());
    log_.log(LogLevel::warn,
             "snapshot_unavailable",
             "cannot read the snapshot that a follower needs",
             {{"peer", peer}, {"error", source.error().message()}});
    return engine_->hub().end_transfer(request.to, source.error());
  }
  const Index last = std::get<SnapshotRequest>(request.message).snapshot.last.index;
  log_.log(LogLevel::info,
           "snapshot_send",
           request.term == driver::kRepairTerm
               ? "sending a snapshot to a damaged member"
               : "sending a snapshot to a follower whose entries were compacted away",
           {{"peer", peer}, {"index", to_string(last)}});
  const auto log_outcome = [weak = weak_from_this(), peer](const Result<void>& outcome) {
    const auto self = weak.lock();
    if (self == nullptr || self->life_ == Life::stopped) return;
    if (!outcome) self->on_transfer_failed(outcome.error());
    self->log_.log(
        outcome ? LogLevel::info : LogLevel::warn,
        "snapshot_sent",
        outcome ? "the follower has received the snapshot"
                : "the snapshot could not be sent to the follower",
        {{"peer", peer}, {"error", outcome ? std::string() : outcome.error().message()}});
  };
  engine_->send_snapshot(std::move(request), *std::move(source), log_outcome);
}

// --- receiving a snapshot

Result<std::unique_ptr<SnapshotSink>> Group::accept_snapshot(const Envelope& envelope,
                                                             std::shared_ptr<void> slot) {
  const auto* request = std::get_if<SnapshotRequest>(&envelope.message);
  if (request == nullptr) return Errc::malformed;
  const NodeStatus now = status();
  if (envelope.term == driver::kRepairTerm) {
    if (!wants_state_ || is_receiving_state())
      return Error(Errc::not_leader, "this member needs no further snapshot for a repair");
    slot = std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(
        std::move(slot), receiving_state_);
  } else if (envelope.term < now.term) {
    return Error(Errc::not_leader, "the sender's term is stale");
  } else if (request->snapshot.last.index <= now.commit) {
    // Nothing can make this node go back to it, so its content need not come; but the leader waits
    // to hear how far this node is.
    engine_->deliver(envelope);
    return Error(Errc::invalid_argument, "the log is already ahead of this snapshot");
  }
  const MembershipPtr& members = request->snapshot.membership;
  if (is_witness_ && (members == nullptr || !members->is_witness(now.id)))
    return Error(Errc::is_witness, "a witness takes no snapshot that has content");
  if (now.log_full)
    return Error(Errc::out_of_space, "the snapshot is refused because the log's disk is full");
  log_.log(LogLevel::info,
           "snapshot_receive",
           "receiving a snapshot",
           {{"from", to_string(hub::sender_of(envelope))},
            {"index", to_string(request->snapshot.last.index)}});
  const auto on_no_space = [this, weak = weak_from_this()](const Error& error) {
    log_.log(LogLevel::error,
             "snapshot_no_space",
             "this member cannot catch up, and waits for disk space: " + error.message());
    // The node must not end on a thread of the transport, so only the strand may own it.
    engine_->in_strand({nullptr, [weak] {
                          if (const auto self = weak.lock()) self->shrink_log();
                        }});
  };
  const auto create = [&] {
    return create_if_room(*snapshots_, *request, restores_by_copy_, on_no_space);
  };
  return no_throw(Errc::io_error,
                  [&] { return gate_->guard(request->snapshot.last, create, std::move(slot)); });
}

bool Group::admit_snapshot(EntryId last) {
  return gate_->take_stored(last) || last.index <= status().commit;
}

}  // namespace raftkit::runtime
