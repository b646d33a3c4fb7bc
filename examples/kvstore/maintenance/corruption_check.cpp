#include "maintenance/corruption_check.hpp"

#include <algorithm>
#include <set>

#include <boost/asio/post.hpp>

#include "maintenance/hash_kv.hpp"
#include "maintenance/quarantine.hpp"
#include "rpc/alarms.hpp"
#include "state_machine/features.hpp"

namespace kvstore {

using etcdserverpb::AlarmRequest;
using etcdserverpb::HashKVResponse;
using raftkit::Errc;
using raftkit::LogLevel;
using raftkit::Member;
using raftkit::Result;

namespace {

mvcc::HashReport report_of(const HashKVResponse& hash) {
  mvcc::HashReport report;
  report.member = hash.header().member_id();
  report.revision = hash.header().revision();
  report.compacted = hash.compact_revision();
  if (hash.hash_revision() != 0) report.hash = hash.hash();
  return report;
}

std::string name_of(const Member& member) {
  return member.name + " (" + to_string(member.id) + ")";
}

/// Returns the members whose data are known to match those of a majority.
std::set<std::uint64_t> sound_members(const std::vector<mvcc::HashReport>& reports,
                                      const mvcc::Agreement& agreement) {
  std::set<std::uint64_t> sound;
  if (!agreement.is_majority) return sound;
  for (const mvcc::HashReport& report : reports)
    sound.insert(report.member);
  for (const auto* others : {&agreement.differing, &agreement.undecided}) {
    for (const std::uint64_t id : *others)
      sound.erase(id);
  }
  return sound;
}

}  // namespace

/// One comparison in progress.
struct CorruptionCheck::Round {
  raftkit::NodeStatus status;  // when it began
  std::int64_t revision = 0;
  std::size_t waiting = 0;                // for so many members
  std::vector<mvcc::HashReport> reports;  // this member's, too
  std::vector<std::uint64_t> unreadable;  // who cannot read its store
  Done done;
};

/// Every member proposes the changes, because the leader may be the one that is suspended.
void CorruptionCheck::on_status(const raftkit::NodeStatus& status) {
  if (!status.published || std::exchange(seen_, status.comparison) == status.comparison) return;
  const mvcc::Alarms raised = context_.state_machine.alarms();
  // Returns whether that is a change.
  const auto set = [&](std::uint64_t member, bool is_wanted) {
    const mvcc::Alarm alarm{member, etcdserverpb::CORRUPT};
    if (raised.contains(alarm) == is_wanted) return false;
    propose_alarm(
        context_, is_wanted ? AlarmRequest::ACTIVATE : AlarmRequest::DEACTIVATE, alarm, [] {});
    return true;
  };
  if (seen_->is_disputed()) set(kNoMemberNamed, true);
  if (!seen_->has_majority) return;
  if (seen_->agreeing.size() + seen_->differing.size() >= data_member_count(*status.membership))
    set(kNoMemberNamed, false);
  for (const raftkit::NodeId id : seen_->agreeing)
    set(id.value, false);
  for (const raftkit::NodeId id : seen_->differing) {
    const Member* member = status.membership->find(id);
    if (member != nullptr && set(id.value, true))
      log_->log(LogLevel::error,
                "members_differ",
                name_of(*member) +
                    " has data that differ from those of the majority, and stops serving clients; "
                    "send it SIGUSR2 to repair it");
  }
}

void CorruptionCheck::compare(Done done) {
  const auto round = std::make_shared<Round>();
  round->status = context_.replica.status();
  round->revision = context_.state_machine.view()->revision();
  round->done = std::move(done);
  round->waiting = static_cast<std::size_t>(
      std::ranges::count(round->status.membership->members, false, &Member::is_witness));
  // The round keeps the membership, and with it the members.
  const auto answer_of = [this, round](const Member& member) {
    // The hasher's thread may call this after the check has gone; `io` then runs no more.
    return [this, &io = io_, round, &member](const Result<HashKVResponse>& hash) {
      boost::asio::post(io, [this, round, &member, hash] { take(round, member, hash); });
    };
  };
  // This member first: the others catch up with what is committed when they are asked, which is
  // then at least as new.
  const raftkit::Membership& membership = *round->status.membership;
  if (const Member* self = membership.find(round->status.id))
    async_hash_kv(context_, round->revision, mvcc::Hasher::Pace::full, answer_of(*self));
  for (const Member& member : membership.members) {
    if (member.id != round->status.id && !member.is_witness)
      ask_(member, round->revision, answer_of(member));
  }
}

void CorruptionCheck::take(const RoundPtr& round,
                           const Member& member,
                           const Result<HashKVResponse>& hash) {
  if (!hash && is_damage(hash.error())) {
    round->unreadable.push_back(member.id.value);
    log_->log(LogLevel::error,
              "store_unreadable",
              name_of(member) + " cannot read all of its data",
              {{"reason", hash.error().message()}});
  } else if (!hash) {
    if (hash.error() != Errc::stopped) miss(member, hash.error().message());
  } else if (hash->header().member_id() != member.id.value) {
    miss(member, "a member with a different ID answered");
  } else {
    round->reports.push_back(report_of(*hash));
  }
  if (--round->waiting > 0) return;
  context_.replica.read_index([this, round](raftkit::error_code failed) {
    boost::asio::post(io_, [this, round, failed] {
      round->done(failed ? raftkit::Error(failed) : judge(*round));
    });
  });
}

void CorruptionCheck::miss(const Member& member, const std::string& reason) {
  log_->log(LogLevel::warn,
            "member_not_compared",
            "the corruption check could not compare the data of " + name_of(member),
            {{"reason", reason}});
}

Result<mvcc::Agreement> CorruptionCheck::judge(Round& round) {
  const std::uint64_t self = round.status.id.value;
  const auto own = std::find_if(round.reports.begin(),
                                round.reports.end(),
                                [&](const auto& report) { return report.member == self; });
  mvcc::Agreement agreement;
  if (own != round.reports.end()) {
    std::swap(*own, round.reports.front());
    agreement = mvcc::compare({.own = round.reports.front(),
                               .afterwards = context_.state_machine.view()->position(),
                               .member_count = data_member_count(*round.status.membership)},
                              std::span(round.reports).subspan(1));
  }
  for (const std::uint64_t id : agreement.differing)
    log_difference(round, raftkit::NodeId{id}, agreement.is_majority);
  update_alarms(round, agreement);
  if (own != round.reports.end()) return agreement;
  const bool is_damaged = std::count(round.unreadable.begin(), round.unreadable.end(), self) > 0;
  return is_damaged ? Errc::corrupt_data : Errc::unavailable;
}

void CorruptionCheck::update_alarms(const Round& round, const mvcc::Agreement& agreement) {
  const std::size_t members = data_member_count(*round.status.membership);
  const std::set<std::uint64_t> sound = sound_members(round.reports, agreement);
  std::set<std::uint64_t> raised;
  for (const mvcc::Alarm& alarm : context_.state_machine.alarms()) {
    if (alarm.kind == etcdserverpb::CORRUPT) raised.insert(alarm.member);
  }
  std::set<std::uint64_t> standing = raised;
  std::erase_if(standing,
                [&](std::uint64_t id) { return id == kNoMemberNamed || sound.contains(id); });

  std::set<std::uint64_t> wanted = standing;
  wanted.insert(round.unreadable.begin(), round.unreadable.end());
  if (agreement.is_majority) wanted.insert(agreement.differing.begin(), agreement.differing.end());
  const bool are_too_many =
      wanted != standing && !may_quarantine(wanted.size(), *round.status.membership);
  if (are_too_many) wanted = standing;
  const bool is_all_known = sound.size() + wanted.size() >= members;
  if (are_too_many || (!agreement.is_majority && !agreement.differing.empty()) ||
      (raised.contains(kNoMemberNamed) && !is_all_known))
    wanted.insert(kNoMemberNamed);

  const auto propose = [this](AlarmRequest::AlarmAction action, std::uint64_t id) {
    propose_alarm(context_, action, {id, etcdserverpb::CORRUPT}, [] {});
  };
  for (const std::uint64_t id : raised) {
    if (wanted.erase(id) == 0) propose(AlarmRequest::DEACTIVATE, id);
  }
  for (const std::uint64_t id : wanted)
    propose(AlarmRequest::ACTIVATE, id);
}

void CorruptionCheck::log_difference(const Round& round, raftkit::NodeId id, bool is_majority) {
  const Member* member = round.status.membership->find(id);
  log_->log(LogLevel::error,
            "members_differ",
            name_of(*member) + (is_majority ? " has data that differ from those of the majority, "
                                              "and stops serving clients; replace that member"
                                            : " has data that differ from this member's, and no "
                                              "majority shows which data are correct"),
            {{"revision", std::to_string(round.revision)}});
}

bool may_serve(const Result<mvcc::Agreement>& agreement, std::uint64_t self) {
  if (!agreement) return agreement.error() != Errc::corrupt_data;
  const auto& differing = agreement->differing;
  if (differing.empty()) return true;
  return agreement->is_majority && !std::ranges::contains(differing, self);
}

}  // namespace kvstore
