#include "placement/cluster_backup.hpp"

#include <algorithm>
#include <sstream>

#include "raftkit/crc32c.hpp"
#include "raftkit/detail/answer.hpp"
#include "raftkit/detail/awaited.hpp"

#include "config/digest.hpp"
#include "placement/placement.hpp"

namespace raftkit::placement {

namespace {

constexpr std::string_view kManifestHead = "raftkit cluster backup ";
constexpr std::string_view kHashDigits = "0123456789abcdef";

/// An editor may change the white space, and add a byte order mark.
std::string single_spaced(const std::string& text) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  std::istringstream words(text.substr(text.starts_with(mark) ? mark.size() : 0));
  std::string result;
  for (std::string word; words >> word;)
    result += word + " ";
  return result;
}

Result<std::string> hash_of_file(storage::Disk& disk, const std::string& path) {
  const auto file = disk.open_readable(path);
  if (!file) return file.error();
  std::vector<std::byte> buffer(std::size_t{1} << 20);
  std::uint64_t offset = 0;
  const auto hash = config::sha256([&]() -> Result<std::span<std::byte>> {
    const auto count = (*file)->read_at(offset, buffer);
    if (!count) return count.error();
    offset += *count;
    return std::span(buffer).first(*count);
  });
  if (!hash) return hash.error();
  std::string digits;
  for (const char each : *hash)
    digits += {kHashDigits[static_cast<unsigned char>(each) / 16U],
               kHashDigits[static_cast<unsigned char>(each) % 16U]};
  return digits;
}

/// The state of a group, from any of its replicas.
class FetchedState final : public SnapshotSource {
 public:
  FetchedState(Placement& cluster, GroupId group, std::stop_token stop)
      : cluster_(cluster), group_(group), stop_(std::move(stop)) {
    fetch();
  }

  /// Returns whether the error was the replica's, so that another one may do better.
  [[nodiscard]] bool may_retry() const {
    return !piece_ && host_ != NodeId{0} && piece_.error() != Errc::not_supported;
  }
  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (piece_ && offset_ > 0 && offset_ == piece_->content.size()) fetch();
    if (!piece_) return piece_.error();
    const Bytes part = piece_->content.slice(offset_, buffer.size());
    std::ranges::copy(part.span(), buffer.begin());
    offset_ += part.size();
    return part.size();
  }

 private:
  void fetch() {
    offset_ = 0;
    using Fetched = std::pair<NodeId, Result<StatePiece>>;
    const detail::Awaited<Fetched> fetched;
    cluster_.fetch(
        host_, {group_, piece_->stream}, [fetched](NodeId asked, Result<StatePiece> piece) {
          fetched(Fetched(asked, std::move(piece)));
        });
    const auto given = fetched.wait(stop_);
    std::tie(host_, piece_) = given ? *given : Fetched({}, given.error());
    if (!piece_) return;
    Membership members;
    members.level = piece_->level;
    meta_ = {piece_->last, std::make_shared<const Membership>(members)};
  }

  Placement& cluster_;
  GroupId group_;
  std::stop_token stop_;
  NodeId host_;
  SnapshotMeta meta_;
  Result<StatePiece> piece_ = StatePiece();
  std::size_t offset_ = 0;
};

Result<BackupInfo> back_up_group(Placement& cluster,
                                 GroupId group,
                                 const std::string& path,
                                 const BackupOptions& options,
                                 const std::stop_token& stop) {
  constexpr int most_attempts = 15;
  for (int attempt = 1;; ++attempt) {
    FetchedState state(cluster, group, stop);
    auto written = write_backup(state, path, options);
    if (written || !state.may_retry() || attempt == most_attempts) return written;
    // The group may be electing a leader.
    if (!detail::sleep_unless(stop, attempt * std::chrono::milliseconds(100))) return Errc::stopped;
  }
}

/// Removes the groups' files that the manifest on disk does not name.
void tidy_up(storage::Disk& disk, const std::string& directory) {
  const auto manifest = disk.exists(directory + kManifestName)
                            ? Manifest::read(disk, directory + kManifestName)
                            : Manifest();
  const auto names = disk.list(directory);
  if (!manifest || !names) return;
  std::set<std::string> kept;
  for (const auto& [group, hash] : manifest->hashes)
    kept.insert(manifest->file_of(group));
  for (const std::string& name : *names) {
    const std::string file = "/" + name;
    if (name.starts_with("group-") && name.ends_with(".backup") &&
        std::ranges::count(name, '-') == 2 &&
        name.size() - name.rfind('-') == std::string_view("-0123456789abcdef.backup").size() &&
        !kept.contains(file))
      static_cast<void>(disk.remove_file(directory + file));
  }
}

Result<void> write_groups(Placement& cluster,
                          const std::string& directory,
                          const BackupOptions& options,
                          const std::stop_token& stop) {
  storage::Disk& disk = *options.disk;
  const std::string unnamed = directory + "/unfinished";
  std::uint64_t earlier_bytes = 0;
  const BackupOptions counting{&disk, [&](const BackupProgress& own) {
                                 if (options.progress)
                                   options.progress({earlier_bytes + own.done_bytes});
                               }};
  const ClusterStatus status = cluster.status();
  Manifest manifest{
      {}, {status.removed_groups.begin(), status.removed_groups.end()}, cluster.list()->range};
  const auto now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
  manifest.taken = {static_cast<std::uint64_t>(now), cluster.engine().options().identity.cluster};
  for (const GroupId group : status.groups) {
    const auto written = back_up_group(cluster, group, unnamed, counting, stop);
    const auto hash = written ? hash_of_file(disk, unnamed) : written.error();
    if (!hash)
      return Error(
          hash.error().code(),
          "the backup of group " + std::to_string(group.value) + ": " + hash.error().message());
    earlier_bytes += written->content_bytes;
    manifest.hashes[group] = *hash;
    if (auto renamed = disk.rename(unnamed, directory + manifest.file_of(group)); !renamed)
      return renamed;
  }
  if (manifest.hashes.empty()) return Error(Errc::unavailable, "the cluster has no groups");
  if (auto synced = disk.sync_directory(directory); !synced) return synced;
  const std::string text = manifest.text();
  return storage::write_file_atomically(
      disk, directory + kManifestName, std::as_bytes(std::span(text)));
}

}  // namespace

std::string Manifest::text() const {
  std::string text = std::string(kManifestHead) + (removed.empty() ? "1\n" : "2\n");
  if (range)
    text = std::string(kManifestHead) + "3\nrange " + std::to_string(range->first.value) + " " +
           std::to_string(range->count) + "\n";
  if (range && taken)
    text += "taken " + std::to_string(taken->unix_seconds) + " " + to_string(taken->cluster) + "\n";
  for (const GroupId group : removed)
    text += "removed " + std::to_string(group.value) + "\n";
  for (const auto& [group, hash] : hashes)
    text += "group " + std::to_string(group.value) + " " + hash + "\n";
  return text + "end " + to_hex(crc32c(std::as_bytes(std::span(text)))) + "\n";
}

Result<Manifest> Manifest::parse(const std::string& given) {
  const std::string text = single_spaced(given);
  const Error damaged(Errc::corrupt_data, "the manifest is damaged or incomplete");
  if (!text.starts_with(kManifestHead)) return damaged;
  std::istringstream words(text.substr(kManifestHead.size()));
  std::uint64_t number = 0;
  if (words >> number && number > 3)
    return Error(Errc::not_supported, "a newer release of raftkit has written the backup");
  Manifest manifest;
  for (std::string word, hash; words >> word >> number;) {
    if (word == "range") words >> manifest.range.emplace(GroupRange{GroupId{number}}).count;
    if (word == "taken")
      words >> std::hex >> manifest.taken.emplace(Taken{number}).cluster.value >> std::dec;
    if (word == "removed") manifest.removed.insert(GroupId{number});
    if (word == "group" && words >> hash &&
        hash.find_first_not_of(kHashDigits) == std::string::npos)
      manifest.hashes[GroupId{number}] = hash;
  }
  if (single_spaced(manifest.text()) != text || manifest.hashes.empty()) return damaged;
  return manifest;
}

Result<Manifest> Manifest::read(storage::Disk& disk, const std::string& path) {
  const auto text = storage::read_file(disk, path, std::size_t{16} << 20);
  if (!text) return text.error();
  auto manifest = parse(*text);
  if (!manifest) return Error(manifest.error().code(), path + ": " + manifest.error().message());
  return manifest;
}

/// The hash in the name keeps a new backup from overwriting the previous one before it is complete.
std::string Manifest::file_of(GroupId group) const {
  return "/group-" + std::to_string(group.value) + "-" + hashes.at(group).substr(0, 16) + ".backup";
}

Result<void> Manifest::verify(storage::Disk& disk,
                              const std::string& directory,
                              GroupId group) const {
  const std::string path = directory + file_of(group);
  const auto hash = hash_of_file(disk, path);
  if (!hash) return hash.error();
  if (*hash == hashes.at(group)) return {};
  return Error(Errc::corrupt_data,
               path + " is damaged, or belongs to another group or backup: copy it again");
}

Result<ListedBy> back_up_cluster(Placement& cluster,
                                 const std::string& directory,
                                 const BackupOptions& options,
                                 const std::stop_token& stop) {
  storage::Disk& disk = options.disk == nullptr ? storage::posix_disk() : *options.disk;
  // An older list could lack a group.
  const detail::Awaited<void> listed;
  cluster.change({}, {listed, cluster.executor()});
  const bool is_confirmed = listed.wait(stop, 10 * cluster.election_timeout()).has_value();
  if (stop.stop_requested()) return Errc::stopped;
  if (!is_confirmed && !options.may_be_stale)
    return Error(Errc::no_leader,
                 "the list of hosts has no quorum, so the backup could lack a group: add --stale, "
                 "or set BackupOptions::may_be_stale, to go on without");
  auto done = disk.create_directories(directory);
  const auto lock = done ? disk.lock(directory + "/lock") : done.error();
  if (!lock) return lock.error();
  done = write_groups(cluster, directory, {&disk, options.progress}, stop);
  tidy_up(disk, directory);
  if (!done) return std::move(done).error();
  if (!options.may_be_stale) cluster.engine().note_backup();
  if (is_confirmed) return ListedBy::quorum;
  cluster.log().log(LogLevel::warn, "backup_list_unconfirmed", kUnconfirmedList);
  return ListedBy::this_host;
}

}  // namespace raftkit::placement
