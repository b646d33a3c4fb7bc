#include "assembly/succession.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>

#include "raftkit/detail/endian.hpp"
#include "raftkit/detail/text.hpp"

#include "assembly/admission.hpp"
#include "assembly/seeding.hpp"
#include "base/text/text.hpp"
#include "config/digest.hpp"
#include "core/quorum.hpp"

namespace raftkit::assembly {

namespace {

/// A history as an old log or a backup describes it.
struct OldHistory {
  Membership known;
  NodeId self;                        // It counts as running.
  std::vector<std::string> own_urls;  // They are not asked.
  std::function<bool(const PeerAnswer&)> owns;
  std::function<bool(const PeerAnswer&)> is_replaced_by;
};

/// Returns nothing unless `member` runs in `history`. If it runs in a successor, it is a rival.
std::optional<Membership> members_known_to(const Member& member,
                                           const OldHistory& history,
                                           StartPort& port,
                                           std::vector<std::string>& rivals) {
  if (member.peer_urls.empty() || member.peer_urls == history.own_urls) return std::nullopt;
  auto answer = port.members(member.peer_urls, std::chrono::seconds(1));
  // A member that refuses this one's certificate may well serve with the others.
  if (!answer && answer.error() == Errc::protocol_mismatch && member.id != history.self)
    return history.known;
  if (!answer || !is_founded(*answer)) return std::nullopt;
  if (history.is_replaced_by(*answer)) {
    rivals.push_back(member.peer_urls.front());
  } else if (history.owns(*answer)) {
    return answer->host == NodeId{0} ? answer->membership : history.known;
  }
  return std::nullopt;
}

/// `known` may lack the present members, so each answer says who they are. A witness alone proves
/// no quorum, because it may refuse its vote to this member.
Survivors survivors_of(const OldHistory& history, StartPort& port) {
  Survivors found;
  std::map<std::vector<std::string>, std::optional<Membership>> answers;
  const auto answer_of = [&](const Member& member) -> const std::optional<Membership>& {
    const auto [at, is_new] = answers.try_emplace(member.peer_urls);
    if (is_new) at->second = members_known_to(member, history, port, found.rivals);
    return at->second;
  };
  for (const Member& first : history.known.members) {
    const std::optional<Membership>& members = answer_of(first);
    if (!members || first.is_witness || !found.quorum.empty()) continue;
    std::set<NodeId> running = {history.self};
    std::vector<std::string> urls;
    for (const Member& each : members->members) {
      if (!answer_of(each)) continue;
      running.insert(each.id);
      urls.push_back(each.peer_urls.front());
    }
    if (core::is_quorum(*members, [&](NodeId each) { return running.contains(each); }))
      found.quorum = std::move(urls);
  }
  return found;
}

Survivors survivors_of(const Restore& restore, const base::Heritage& source, StartPort& port) {
  const auto is_in_source = [&](std::uint64_t origin) {
    return std::ranges::contains(source.origins, origin);
  };
  // The founders of this restore have the source's member IDs, but neither its directories nor its
  // host IDs.
  const auto owns = [&](const PeerAnswer& answer) {
    if (answer.host != NodeId{0}) return restore.source.contains(answer.host);
    return std::ranges::any_of(base::Heritage::of(answer.membership).origins, is_in_source) ||
           std::ranges::any_of(answer.heritage.origins, is_in_source);
  };
  const auto is_replaced_by = [&](const PeerAnswer& answer) {
    return !answer.membership.contains(restore.self) &&
           std::ranges::any_of(answer.heritage.predecessors, [&](const base::Predecessor& each) {
             return is_in_source(each.origin) && !std::ranges::contains(source.predecessors, each);
           });
  };
  return survivors_of({restore.source, {}, restore.own_urls, owns, is_replaced_by}, port);
}

std::string heritage_in(const std::string& data_directory) {
  return data_directory + "/member/heritage";
}

}  // namespace

Survivors find_survivors(const Membership& known,
                         const Identity& identity,
                         const base::Heritage& heritage,
                         StartPort& port) {
  const auto owns = [&](const PeerAnswer& answer) { return answer.cluster == identity.cluster; };
  base::Heritage own = base::Heritage::of(known);
  own.add(heritage);
  const auto is_replaced_by = [&](const PeerAnswer& answer) {
    return !owns(answer) && std::ranges::any_of(own.origins, [&](std::uint64_t each) {
      return answer.heritage.replaces(identity.cluster, each);
    });
  };
  // This process does not listen yet, so an answer at its own URLs comes from its original.
  return survivors_of({known, identity.member, {}, owns, is_replaced_by}, port);
}

Result<base::Heritage> review_restore(const Restore& restore, StartPort& port) {
  std::vector<std::string> taken = restore.own_urls;
  taken.append_range(restore.founder_urls);
  std::erase_if(taken, [&](const std::string& url) {
    return std::ranges::none_of(restore.source.members, [&](const Member& each) {
      return std::ranges::contains(each.peer_urls, url);
    });
  });
  if (taken.empty()) return base::Heritage();

  const base::Heritage source = base::Heritage::of(restore.source);
  Survivors found = survivors_of(restore, source, port);
  const auto is_free = [&found] { return found.quorum.empty() && found.rivals.empty(); };
  // The source may have got other members since the backup, and those call the address.
  if (is_free() && restore.kind == Restore::Kind::members && !port.has_tunnel()) {
    const auto callers = port.listen();
    if (!callers) return callers.error();
    Restore called = restore;
    called.source.members.clear();
    for (const Caller& each : *callers)
      called.source.members.push_back({.id = each.callee, .peer_urls = each.peer_urls});
    found = survivors_of(called, source, port);
  }
  if (is_free()) return source.bequeathed({});
  return Error(Errc::invalid_option,
               format_text("--initial-backup {} would replace the cluster that it was taken from, "
                           "because {} is one of that cluster's peer URLs. That cluster has {} at "
                           "{}: stop it first. For a trial, choose other peer URLs",
                           restore.backup,
                           taken.front(),
                           found.quorum.empty() ? "been recovered or restored already" : "a quorum",
                           config::join(found.quorum.empty() ? found.rivals : found.quorum)));
}

/// A member with the default URL has no address at which others could call it.
base::Heritage find_lone_founder(ClusterId cluster, const Membership& members) {
  for (const Member& each : members.members) {
    const auto alone = config::digest_prefix(big_endian(each.id.value));
    if (alone && may_differ_only_in_seed(ClusterId{*alone}, cluster) && !each.peer_urls.empty() &&
        each.peer_urls.front() != config::kDefaultPeerUrl)
      return {.lone_founders = {{each.id, each.peer_urls}}};
  }
  return {};
}

base::Heritage read_heritage(storage::Disk& disk, const std::string& data_directory) {
  constexpr std::size_t most_bytes = std::size_t{16} << 20U;
  return base::Heritage::parse(
      storage::read_file(disk, heritage_in(data_directory), most_bytes).value_or(""));
}

Result<void> write_heritage(storage::Disk& disk,
                            const std::string& data_directory,
                            const base::Heritage& heritage) {
  const std::string path = heritage_in(data_directory);
  if (heritage == base::Heritage())
    return disk.exists(path) ? disk.remove_file(path) : Result<void>();
  const std::string text = heritage.text(heritage.predecessors.size()) + "\n";
  return storage::write_file_atomically(disk, path, std::as_bytes(std::span(text)));
}

}  // namespace raftkit::assembly
