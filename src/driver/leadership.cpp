// The transfers of the leadership that callers wait for.
#include "driver/driver.hpp"
#include "driver/erase.hpp"

namespace raftkit::driver {

void Driver::transfer_leadership(std::optional<NodeId> target, TransferHandler handler) {
  if (!life_.takes_requests()) return handler(Errc::stopped);
  if (is_witness() || (target && membership()->is_witness(*target)))
    return handler(Errc::is_witness);
  if (!leads()) return handler(Errc::not_leader);
  if (target == options_.raft.id) return handler({});
  if (!target) target = handover_.best_successor();
  if (!target) return handler(Errc::transfer_aborted);
  if (!membership()->is_voter(*target)) return handler(Errc::peer_not_found);
  // It would decline, and proposals would wait for an election timeout.
  if (!reports_.health_of(*target).works()) return handler(Errc::transfer_aborted);
  handover_.transfer_to(*target);
  transfers_.push_back({options_.raft.id,
                        target,
                        now_ + options_.raft.election_timeout_ticks + 1,
                        std::move(handler)});
}

void Driver::offer_leadership(NodeId target, TransferHandler handler) {
  if (!handover_.is_good_successor(target)) return handler(Errc::transfer_aborted);
  transfer_leadership(target, std::move(handler));
}

void Driver::request_leadership(TransferHandler handler) {
  const NodeId self = options_.raft.id;
  const auto leader = soft_state().leader;
  if (!life_.takes_requests()) return handler(Errc::stopped);
  if (is_witness()) return handler(Errc::is_witness);
  if (leader == self) return handler({});
  if (!leader) return handler(Errc::no_leader);
  if (!membership()->is_voter(self)) return handler(Errc::peer_not_found);
  // The leader would refuse proposals for an election timeout, and in vain.
  if (is_log_full() || handover_.declines_to_lead()) return handler(Errc::transfer_aborted);
  node_.transfer_leadership(self);
  transfers_.push_back(
      {*leader, self, now_ + options_.raft.election_timeout_ticks + 1, std::move(handler)});
}

void Driver::settle_transfers() {
  const SoftState state = soft_state();
  erase_over(transfers_, [&](Transfer& transfer) {
    const bool has_moved = state.leader && state.leader != transfer.leader;
    if (!has_moved && now_ < transfer.deadline) return false;
    const bool is_there = has_moved && state.leader == transfer.target;
    transfer.handler(is_there ? error_code{} : make_error_code(Errc::transfer_aborted));
    return true;
  });
  settle_stop();
}

/// A stop would leave the outcome of the commands that are under way unknown. On slow disks they
/// take longer than an election timeout, but heartbeats do not wait for a disk.
void Driver::settle_stop() {
  if (life_.takes_requests()) return;
  const bool has_leader = soft_state().leader.has_value();
  const bool has_commands = !life_.failure() && proposals_.has_commands_under_way(has_leader);
  const bool is_in_touch =
      has_leader && (now_ < heard_at_ + options_.raft.election_timeout_ticks / 2 ||
                     membership()->voters.size() == 1);
  const bool expects_results = has_commands && is_in_touch && !lacks_room() &&
                               now_ < life_.deadline() + options_.request_timeout_ticks &&
                               proposals_.has_commands_under_way(false);
  life_.tick({leads(), has_commands, expects_results}, now_);
}

}  // namespace raftkit::driver
