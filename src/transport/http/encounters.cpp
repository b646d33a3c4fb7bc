#include "transport/http/encounters.hpp"

#include <algorithm>
#include <span>

#include "raftkit/detail/text.hpp"

#include "base/random.hpp"
#include "base/text/text.hpp"

namespace raftkit::transport {

namespace {

using HistoryStage = base::Standing::Stage;

/// Two histories with equal voters cannot both have a quorum, so one leader is only a stale belief.
std::uint64_t side_of(const base::Standing& standing, const Membership* members) {
  if (standing.stage != HistoryStage::serving) return 0;
  if (standing.origin != 0 || members == nullptr) return standing.origin;
  std::uint64_t digest = 0;
  for (const NodeId voter : members->voters)
    digest = base::Random(digest ^ voter.value).next();
  return digest | 1U;
}

/// The caller knows this member's ID, which is derived, with another data directory. Within one
/// cluster ID, a refusal with store_mismatch stops one side alone, unless it is mutual. (H3)
bool is_founded_twice(const Hello& hello, const LocalIdentity& self, const Membership& members) {
  if (hello.to != self.node || hello.callee_store == StoreId{0} || hello.callee_store == self.store)
    return false;
  if (hello.cluster != self.cluster) return true;
  const Member* caller = members.find(hello.from);
  return hello.side != side_of({HistoryStage::serving}, &members) &&
         (caller == nullptr ? members.members.size() > 1 : caller->store != StoreId{0});
}

}  // namespace

base::Standing Encounters::standing() const {
  return port_ == nullptr ? base::Standing() : port_->standing();
}

void Encounters::introduce(Hello& hello, const MembershipPtr& members) const {
  if (members != nullptr) {
    const auto callee = std::ranges::find(members->members, hello.to, &Member::host_id);
    if (callee != members->members.end()) hello.callee_store = callee->store;
  }
  const base::Standing own = standing();
  hello.origins = own.origin == 0 ? heritage_.origins : std::vector{own.origin};
  hello.origins.resize(std::min(hello.origins.size(), kMostOrigins));
  const std::span all(heritage_.predecessors);
  for (const base::Predecessor& each : all.last(std::min(all.size(), kMostOrigins)))
    hello.replaced.push_back(each.origin);
  hello.side = side_of(own, members.get());
  hello.seeks_founder = port_ != nullptr && port_->is_former_founder(hello.to);
}

bool Encounters::is_replaced(const Hello& hello) const {
  const auto replaces = [&](std::uint64_t each) { return heritage_.replaces(hello.cluster, each); };
  return replaces(hello.store.value) || replaces(hello.callee_store.value) ||
         std::ranges::any_of(hello.origins, replaces);
}

bool Encounters::have_both_served(const Hello& hello,
                                  const LocalIdentity& self,
                                  const MembershipPtr& members) const {
  const base::Standing own = standing();
  if (hello.side == 0 || own.stage == HistoryStage::founding) return false;
  if (is_replaced(hello)) return true;
  if (side_of(own, members.get()) == 0) return false;
  if (own.origin == 0 && is_founded_twice(hello, self, *members)) return true;
  // A backup that is restored twice yields the same cluster ID, but another origin.
  if (hello.cluster == self.cluster && (own.origin == 0 || own.origin == hello.side)) return false;
  // A survivor keeps its store ID, which the members of its new cluster then expect here.
  const bool is_survivor = hello.callee_store == self.store;
  return std::ranges::any_of(hello.replaced, [&](std::uint64_t each) {
    return (each == self.store.value && !is_survivor) || each == own.origin ||
           std::ranges::contains(heritage_.origins, each) ||
           std::ranges::contains(heritage_.predecessors, each, &base::Predecessor::origin);
  });
}

Encounters::Outcome Encounters::judge(const Hello& hello,
                                      const LocalIdentity& self,
                                      const MembershipPtr& members) const {
  const base::Standing own = standing();
  const bool may_accuse = own.stage != HistoryStage::barred;
  const bool is_contested = may_accuse && have_both_served(hello, self, members);
  if (!hello.seeks_founder) {
    if (is_contested) return Outcome::stop_both;
    return may_accuse && is_replaced(hello) ? Outcome::stop_caller : Outcome::none;
  }
  // The founder has moved, and calls itself. Or the caller runs on a copy of its directory.
  if (hello.store == self.store) return Outcome::ignore;
  if (is_contested) return Outcome::stop_callee;
  // A host notices a second founding by the origin in its caller's beats.
  if (hello.versions.max >= kGroupVersion)
    return hello.cluster == self.cluster ? Outcome::none : Outcome::ignore;
  const bool has_founded_again = hello.to == self.node && hello.side != 0 && own.origin == 0 &&
                                 own.stage == HistoryStage::serving;
  return has_founded_again && members != nullptr && members->members.size() == 1
             ? Outcome::stop_callee
             : Outcome::ignore;
}

Result<void> Encounters::admit(const Hello& hello,
                               const LocalIdentity& self,
                               const MembershipPtr& members) const {
  const Outcome outcome = judge(hello, self, members);
  if (outcome == Outcome::none) return {};
  if (outcome == Outcome::ignore) return Errc::stopped;
  const std::string caller =
      format_text("the cluster {} at {}", hello.cluster, config::join(hello.peer_urls));
  const std::string callee =
      format_text("the cluster {} at {}", self.cluster, config::join(self.peer_urls));
  if (outcome == Outcome::stop_caller)
    return Error(Errc::history_mismatch,
                 "a recovery or a restore has replaced " + caller + " with " + callee);
  if (outcome == Outcome::stop_callee) {
    port_->contest(
        hello.from,
        {Errc::history_mismatch,
         caller + " was founded at this address, and serves another history than " + callee});
    return Errc::stopped;
  }
  const Error both(Errc::history_mismatch,
                   caller + " and " + callee +
                       " are two histories of one cluster, and both have been serving, so both "
                       "have a verdict");
  port_->contest(hello.from, both);
  return both;
}

std::vector<PeerAddress> Encounters::absent_founders(NodeId self,
                                                     const MembershipPtr& members) const {
  if (heritage_.lone_founders.empty() || members == nullptr || !members->contains(self) ||
      standing().stage == HistoryStage::barred)
    return {};
  std::vector<PeerAddress> absent = heritage_.lone_founders;
  std::erase_if(absent, [&](const PeerAddress& founder) {
    return std::ranges::any_of(members->members, [&](const Member& each) {
      return std::ranges::find_first_of(each.peer_urls, founder.peer_urls) != each.peer_urls.end();
    });
  });
  return absent;
}

}  // namespace raftkit::transport
