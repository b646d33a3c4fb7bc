#include "assembly/succession.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <sstream>

#include "raftkit/detail/text.hpp"

#include "assembly/admission.hpp"
#include "base/text/text.hpp"
#include "core/quorum.hpp"

namespace raftkit::assembly {

namespace {

using transport::Predecessor;

/// A history as an old log or a backup describes it.
struct OldHistory {
  Membership known;
  NodeId self;  // It counts as running, and is not asked.
  std::vector<std::string> own_urls;
  std::function<bool(const RemoteCluster&)> owns;
};

/// `known` may lack the present members, so each answer says who they are. A witness alone proves
/// no quorum, because it may refuse its vote to this member.
std::vector<std::string> quorum_of(const OldHistory& history, StartPort& port) {
  const auto ask = [&](const Member& member) -> std::optional<Membership> {
    if (member.id == history.self || member.peer_urls == history.own_urls) return std::nullopt;
    auto answer = port.members(member.peer_urls, std::chrono::seconds(1));
    // A member that refuses this one's certificate may well serve with the others.
    if (!answer && answer.error() == Errc::protocol_mismatch) return history.known;
    if (!answer || !history.owns(*answer) || !is_founded(*answer)) return std::nullopt;
    return answer->host == NodeId{0} ? answer->membership : history.known;
  };
  std::map<std::vector<std::string>, std::optional<Membership>> answers;
  const auto answer_of = [&](const Member& member) -> const std::optional<Membership>& {
    const auto [at, is_new] = answers.try_emplace(member.peer_urls);
    if (is_new) at->second = ask(member);
    return at->second;
  };
  for (const Member& first : history.known.members) {
    if (first.is_witness) continue;
    const std::optional<Membership>& members = answer_of(first);
    if (!members) continue;
    std::set<NodeId> running = {history.self};
    std::vector<std::string> urls;
    for (const Member& each : members->members) {
      if (!answer_of(each)) continue;
      running.insert(each.id);
      urls.push_back(each.peer_urls.front());
    }
    if (core::is_quorum(*members, [&](NodeId each) { return running.contains(each); })) return urls;
  }
  return {};
}

std::string predecessors_in(const std::string& data_directory) {
  return data_directory + "/member/predecessors";
}

Result<void> write_predecessors(storage::Disk& disk,
                                const std::string& data_directory,
                                std::vector<Predecessor> earlier,
                                ClusterId cluster,
                                const Membership& members) {
  for (const Member& each : members.members) {
    if (each.store != StoreId{0}) earlier.push_back({.cluster = cluster, .store = each.store});
  }
  std::string text;
  for (const Predecessor& each : earlier)
    text += format_text("{:x} {:x}\n", each.cluster.value, each.store.value);
  const std::string path = predecessors_in(data_directory);
  if (text.empty()) return disk.exists(path) ? disk.remove_file(path) : Result<void>();
  return storage::write_file_atomically(disk, path, std::as_bytes(std::span(text)));
}

}  // namespace

std::vector<std::string> find_quorum(const Membership& known,
                                     const Identity& identity,
                                     StartPort& port) {
  const auto owns = [&](const RemoteCluster& answer) { return answer.cluster == identity.cluster; };
  return quorum_of({.known = known, .self = identity.member, .own_urls = {}, .owns = owns}, port);
}

std::vector<Predecessor> read_predecessors(storage::Disk& disk, const std::string& data_directory) {
  constexpr std::size_t most_bytes = std::size_t{16} << 20U;
  std::istringstream text(
      storage::read_file(disk, predecessors_in(data_directory), most_bytes).value_or(""));
  std::vector<Predecessor> read;
  for (Predecessor each; text >> std::hex >> each.cluster.value >> each.store.value;)
    read.push_back(each);
  return read;
}

Result<void> record_recovery(storage::Disk& disk,
                             const std::string& data_directory,
                             ClusterId left,
                             const Membership& members) {
  return write_predecessors(
      disk, data_directory, read_predecessors(disk, data_directory), left, members);
}

Result<void> record_restore(storage::Disk& disk,
                            const config::MemberOptions& options,
                            const Membership& source,
                            SourceKind kind,
                            StartPort& port) {
  std::vector<std::string> own_urls = config::texts(options.initial_advertise_peer_urls);
  std::ranges::sort(own_urls);
  const auto is_taken_over = [&](const Member& each) {
    return std::ranges::find_first_of(each.peer_urls, own_urls) != each.peer_urls.end();
  };
  if (std::ranges::none_of(source.members, is_taken_over))
    return write_predecessors(disk, options.data_dir, {}, {}, {});

  // The founders of this restore have the source's member IDs, but neither its directories nor its
  // host IDs.
  const auto is_in_source = [&](const Member& each) {
    return each.store != StoreId{0} &&
           std::ranges::contains(source.members, each.store, &Member::store);
  };
  const auto owns = [&](const RemoteCluster& answer) {
    return answer.host == NodeId{0} ? std::ranges::any_of(answer.membership.members, is_in_source)
                                    : source.contains(answer.host);
  };
  OldHistory history{.known = source, .self = {}, .own_urls = own_urls, .owns = owns};
  std::vector<std::string> quorum = quorum_of(history, port);
  // The source may have got other members since the backup, and those call the address.
  if (quorum.empty() && kind == SourceKind::members && !port.has_tunnel()) {
    const auto caller = port.listen();
    if (!caller) return caller.error();
    if (*caller) {
      history.known.members = {{.id = (*caller)->callee, .peer_urls = (*caller)->peer_urls}};
      quorum = quorum_of(history, port);
    }
  }
  if (quorum.empty()) return write_predecessors(disk, options.data_dir, {}, {}, source);
  return Error(Errc::invalid_option,
               format_text("--initial-backup {} would replace the cluster that it was taken from, "
                           "because {} is one of that cluster's peer URLs. That cluster has a "
                           "quorum at {}: stop it first. For a trial, choose other peer URLs",
                           options.initial_backup,
                           config::join(own_urls),
                           config::join(quorum)));
}

}  // namespace raftkit::assembly
