#include "maintenance/disk_guard.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <boost/asio/post.hpp>

#include "rpc/propose.hpp"

namespace kvstore {

DiskGuard::DiskGuard(boost::asio::io_context& io,
                     const ServiceContext& context,
                     DiskReserve reserve)
    : io_(io), context_(context), reserve_(std::move(reserve)) {
  check();
}

void DiskGuard::check() {
  const bool is_log_full = context_.replica.status().log_full;
  is_full_ = is_full_ || is_log_full;
  update_refusal();
  if (std::exchange(is_checking_, true)) return;
  context_.readers.async_read_for_server(
      Readers::Kind::key,
      [this, &io = io_, reserve = reserve_, is_log_full](raftkit::error_code stopped) {
        if (stopped) return;
        is_log_full ? reserve.release() : reserve.release_if_full();
        const std::uint64_t missing = is_log_full ? 0 : reserve.refill();
        const char* advice = missing > 0 && reserve.lacks_inodes()
                                 ? "the disk has run out of inodes, so this member refuses puts; "
                                   "remove files of other programs, or enlarge the file system"
                                 : "the disk is full, so this member refuses puts; delete keys, "
                                   "compact and defragment, or free disk space";
        boost::asio::post(io, [this, is_log_full, missing, advice] {
          on_checked(is_log_full || missing > 0, missing, advice);
        });
      });
}

void DiskGuard::on_checked(bool is_full, std::uint64_t missing_bytes, const char* advice) {
  is_checking_ = false;
  // A member that cannot catch up is of no more use to a quorum than one that cannot write.
  is_full = is_full || context_.replica.status().lacks_room_for_snapshot;
  is_full_ = is_full;
  update_refusal();
  if (missing_bytes > 0 && !std::exchange(is_logged_, true)) {
    context_.log->log(raftkit::LogLevel::error,
                      "disk_full",
                      advice,
                      {{"missing_bytes", std::to_string(missing_bytes)}});
  } else if (!is_full && std::exchange(is_logged_, false)) {
    context_.log->log(raftkit::LogLevel::info, "disk_has_room", "this member takes puts again");
  }
  if (!is_full) return;
  context_.replica.shrink_log();
  MemberRequest notice;
  notice.mutable_disk_full();
  const raftkit::NodeStatus status = context_.replica.status();
  for (const raftkit::Member& member : status.membership->members) {
    if (member.id != status.id && !member.is_witness)
      context_.replica.request(
          member.id, encode(notice), [](raftkit::error_code, const raftkit::Bytes&) {});
  }
}

void DiskGuard::on_notice(raftkit::NodeId from) {
  notices_[from] = Clock::now();
  update_refusal();
}

void DiskGuard::update_refusal() {
  static constexpr std::chrono::milliseconds notice_lasts{2500};
  std::erase_if(notices_,
                [](const auto& each) { return Clock::now() - each.second > notice_lasts; });
  const raftkit::NodeStatus status = context_.replica.status();
  const std::vector<raftkit::NodeId>& voters = status.membership->voters;
  std::vector<std::uint64_t> full;
  for (const raftkit::NodeId voter : voters) {
    if (notices_.contains(voter)) full.push_back(voter.value);
  }
  const std::size_t own = is_full_ && status.membership->is_voter(status.id) ? 1 : 0;
  if (2 * (full.size() + own) < voters.size()) full.clear();
  if (is_full_) full.push_back(status.id.value);
  context_.quota->set_full_disks(std::move(full));
}

}  // namespace kvstore
