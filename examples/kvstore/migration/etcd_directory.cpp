#include "migration/etcd_directory.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include <google/protobuf/util/json_util.h>

#include "migration/etcd_wal.hpp"
#include "migration/wire_fields.hpp"
#include "proto/rpc.pb.h"

namespace kvstore::migration {

using raftkit::Result;

namespace {

// The requests that leave the keys, leases, users and roles as they are: the v2 API (with which
// members publish themselves), ranges, logins, reads of users and roles, and cluster attributes.
constexpr std::array kHarmlessRequests = {
    2, 3, 1012, 1013, 1102, 1106, 1107, 1202, 1300, 1301, 1302};
// Far more than any cluster has. The limit bounds the memory that a foreign file can claim.
constexpr std::size_t kMaxFounders = 1024;

bool is_harmless(const EtcdEntry& entry) {
  if (entry.changes_membership || entry.data.empty()) return true;
  const WireFields request(entry.data);
  return request.is_valid() && std::any_of(kHarmlessRequests.begin(),
                                           kHarmlessRequests.end(),
                                           [&](int number) { return request.has(number); });
}

/// Returns the voter that `entry` adds, if that is what it does.
std::optional<raftkit::Member> added_member(const EtcdEntry& entry) {
  if (!entry.changes_membership) return std::nullopt;
  const WireFields change(entry.data);
  if (!change.is_valid() || change.integer(2) != 0 || change.integer(3) == 0) return std::nullopt;
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  etcdserverpb::Member described;
  const std::string json(change.bytes(4));
  if (!google::protobuf::util::JsonStringToMessage(json, &described, options).ok() ||
      described.peerurls().empty())
    return std::nullopt;
  raftkit::Member member{.id = raftkit::NodeId{change.integer(3)}};
  member.peer_urls.assign(described.peerurls().begin(), described.peerurls().end());
  std::sort(member.peer_urls.begin(), member.peer_urls.end());
  return member;
}

/// What the entries of a WAL say about a database.
struct EntryTally {
  std::uint64_t consistent_index = 0;
  std::uint64_t last_index = 0;
  std::optional<std::uint64_t> first_unapplied = {};  // that may change the data
  std::optional<std::uint64_t> first_missing = {};
  std::vector<raftkit::Member> founders = {};
  bool has_only_founders = true;

  void add(const EtcdEntry& entry) {
    if (first_unapplied && *first_unapplied >= entry.index) first_unapplied.reset();
    if (!first_unapplied && entry.index > consistent_index && !is_harmless(entry))
      first_unapplied = entry.index;
    const std::uint64_t known = std::max(last_index, consistent_index);
    if (!first_missing && entry.index - 1 > known) first_missing = known + 1;
    last_index = entry.index;
    has_only_founders = has_only_founders && add_founder(entry);
  }

  bool add_founder(const EtcdEntry& entry) {
    if (entry.term != 1 || entry.index != founders.size() + 1 || entry.index > kMaxFounders)
      return false;
    auto member = added_member(entry);
    if (!member || is_founder(member->id.value)) return false;
    founders.push_back(*std::move(member));
    return true;
  }

  [[nodiscard]] bool is_founder(std::uint64_t id) const {
    return std::any_of(
        founders.begin(), founders.end(), [&](const auto& each) { return each.id.value == id; });
  }
};

/// A follower stores the database that it receives from the leader as INDEX.snap.db.
Result<std::uint64_t> newest_received_index(raftkit::storage::Disk& disk, const std::string& snap) {
  const auto names = disk.list(snap);
  if (!names) return names.error();
  std::uint64_t newest = 0;
  for (const std::string& name : *names) {
    std::uint64_t index = 0;
    if (name.ends_with(".snap.db"))
      std::from_chars(name.data(), name.data() + name.size(), index, 16);
    newest = std::max(newest, index);
  }
  return newest;
}

std::optional<std::string> find_doubt(const EntryTally& tally,
                                      const EtcdWalSummary& wal,
                                      std::uint64_t received_index) {
  const std::string begin = "the database includes the log up to index " +
                            std::to_string(tally.consistent_index) + ", but ";
  if (received_index > tally.consistent_index)
    return begin + "a .snap.db file from the leader has index " + std::to_string(received_index);
  if (wal.snapshot_index > tally.consistent_index)
    return begin + "the WAL records a snapshot at index " + std::to_string(wal.snapshot_index);
  if (tally.first_missing)
    return begin + "the WAL lacks entry " + std::to_string(*tally.first_missing);
  if (tally.first_unapplied) {
    return begin + "entry " + std::to_string(*tally.first_unapplied) +
           " of the WAL may change the data";
  }
  const std::uint64_t end = std::max(tally.last_index, wal.snapshot_index);
  if (end < tally.consistent_index) return begin + "the WAL ends at index " + std::to_string(end);
  return std::nullopt;
}

}  // namespace

Result<EtcdDirectory> examine_etcd_directory(raftkit::storage::Disk& disk,
                                             const EtcdPaths& paths,
                                             std::uint64_t consistent_index,
                                             raftkit::LogSink& log) {
  EntryTally tally{.consistent_index = consistent_index};
  const auto wal =
      read_etcd_wal(disk, paths.wal, log, [&](const EtcdEntry& entry) { tally.add(entry); });
  if (!wal) return wal.error();
  const auto received_index = newest_received_index(disk, paths.snap);
  if (!received_index) return received_index.error();

  EtcdDirectory found;
  found.founding.cluster = raftkit::ClusterId{wal->cluster_id};
  found.founding.self = raftkit::NodeId{wal->member_id};
  found.doubt = find_doubt(tally, *wal, *received_index);
  found.is_restored = tally.has_only_founders && tally.is_founder(wal->member_id) &&
                      wal->term == 1 && wal->commit_index == tally.last_index;
  if (!found.is_restored) return found;
  // etcdutl sets the index last, after it has written the WAL.
  if (!found.doubt && consistent_index != tally.last_index)
    found.doubt = "the database has the index " + std::to_string(consistent_index) +
                  " instead of " + std::to_string(tally.last_index);
  found.founding.members = std::move(tally.founders);
  std::sort(found.founding.members.begin(),
            found.founding.members.end(),
            [](const auto& left, const auto& right) { return left.id < right.id; });
  return found;
}

}  // namespace kvstore::migration
