#include "placement/cluster_backup.hpp"

#include <algorithm>
#include <sstream>

#include "raftkit/crc32c.hpp"
#include "raftkit/detail/answer.hpp"
#include "raftkit/detail/awaited.hpp"
#include "raftkit/detail/text.hpp"

#include "base/records.hpp"
#include "config/digest.hpp"
#include "placement/placement.hpp"

namespace raftkit::placement {

namespace {

constexpr std::string_view kManifestHead = "raftkit cluster backup ";
constexpr const char* kHostsName = "/HOSTS";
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

/// The state of a group from a cut, or with an empty part from any of its replicas.
class FetchedState final : public SnapshotSource {
 public:
  FetchedState(Placement& cluster,
               GroupId group,
               const ClusterCut::Part& part,
               std::stop_token stop,
               std::function<void()> on_progress)
      : cluster_(cluster),
        group_(group),
        stop_(std::move(stop)),
        on_progress_(std::move(on_progress)),
        host_(part.host),
        piece_(StatePiece{part.stream, {}}) {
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
    Result<Fetched> given = Errc::timed_out;
    on_progress_();
    while (!given && given.error() == Errc::timed_out) {
      given = fetched.wait(stop_, cluster_.election_timeout());
      if (meta_.membership == nullptr) on_progress_();  // The first piece may take long.
    }
    std::tie(host_, piece_) = given ? *given : Fetched({}, given.error());
    if (!piece_) return;
    Membership members;
    members.level = piece_->level;
    // A restore reads the use of sessions from the members, so one stands for them all.
    if (piece_->has_sessions || piece_->is_typed) {
      members.voters = {NodeId{1}};
      members.members = {
          {.id = NodeId{1}, .settings = {.has_sessions = true, .is_typed = piece_->is_typed}}};
    }
    meta_ = {piece_->last, std::make_shared<const Membership>(members)};
  }

  Placement& cluster_;
  GroupId group_;
  std::stop_token stop_;
  std::function<void()> on_progress_;
  NodeId host_;
  SnapshotMeta meta_;
  Result<StatePiece> piece_;
  std::size_t offset_ = 0;
};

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

/// Returns the manifest for the list's groups, without their hashes.
Manifest manifest_of(const HostList& list) {
  Manifest manifest{{}, {}, list.range};
  for (const auto& [id, group] : list.groups) {
    if (group.stage == Stage::removed) manifest.removed.insert(id);
    if (group.stage != Stage::removed && id != kHostListGroup) manifest.hashes.try_emplace(id);
  }
  return manifest;
}

/// One call of back_up_cluster(). Its methods block.
class ClusterBackup {
 public:
  ClusterBackup(Placement& cluster,
                std::string directory,
                BackupOptions options,
                std::stop_token stop)
      : cluster_(cluster),
        directory_(std::move(directory)),
        options_(std::move(options)),
        stop_(std::move(stop)) {}

  Result<ListedBy> run() {
    auto done = read_list();
    if (done) done = disk_.create_directories(directory_);
    const auto lock = done ? disk_.lock(directory_ + "/lock") : done.error();
    if (!lock) return lock.error();
    if (auto own = check_earlier_backup(); !own) return std::move(own).error();
    done = options_.may_be_torn ? attempt() : repeat([this] { return attempt(); });
    if (done) return listed_by_;
    if (options_.may_be_torn || !may_retry_) return std::move(done).error();
    return Error(done.error().code(),
                 "the groups could not be saved at one instant (" + done.error().message() +
                     "). Try again, or add --torn or set BackupOptions::may_be_torn to save each "
                     "group at its own instant");
  }

 private:
  /// A cluster that was founded again would replace the only copy of its predecessor's data.
  Result<void> check_earlier_backup() const {
    const auto earlier = Manifest::read(disk_, directory_ + kManifestName);
    if (!earlier) return {};
    const std::uint64_t saved = read_saved_hosts(disk_, directory_).value_or(HostList()).origin;
    const std::uint64_t own = cluster_.list()->origin;
    const ClusterId cluster = cluster_.engine().options().identity.cluster;
    if ((saved == 0 || own == 0 || saved == own) &&
        (!earlier->taken || earlier->taken->cluster == cluster))
      return {};
    return Error(Errc::already_exists,
                 directory_ +
                     " has the backup of another cluster, or of this one before it was restored or "
                     "founded again: move that away, or choose another directory");
  }

  /// An older list could lack a group.
  Result<void> read_list() {
    if (listed_by_ == ListedBy::this_host) return {};
    const detail::Awaited<void> listed;
    cluster_.change({}, {listed, cluster_.executor()});
    if (listed.wait(stop_, 10 * cluster_.election_timeout())) return {};
    if (stop_.stop_requested()) return Errc::stopped;
    listed_by_ = ListedBy::this_host;
    if (options_.may_be_stale) return {};
    return Error(Errc::no_leader,
                 "the list of hosts has no quorum, so the backup could lack a group: add --stale, "
                 "or set BackupOptions::may_be_stale, to go on without");
  }

  /// A group may be electing a leader. The pauses add up to eleven election timeouts.
  Result<void> repeat(const std::function<Result<void>()>& step) {
    constexpr int most_attempts = 10;
    for (int attempts = 1;; ++attempts) {
      may_retry_ = false;
      auto done = step();
      if (done || !may_retry_ || attempts == most_attempts) return done;
      may_retry_ = detail::sleep_unless(stop_, attempts * cluster_.election_timeout() / 4);
      if (!may_retry_) return Errc::stopped;
    }
  }

  Result<void> attempt() {
    earlier_bytes_ = 0;
    Manifest manifest = manifest_of(*cluster_.list());
    if (manifest.hashes.empty()) return Error(Errc::unavailable, "the cluster has no groups");
    const auto cut = options_.may_be_torn ? ClusterCutPtr() : take_cut(manifest);
    if (!cut) return cut.error();
    cut_ = *cut;
    auto done = write(manifest, cut_.get());
    cut_.reset();
    idle_timeouts_ *= 2;  // One sync of a slow disk may have taken too long.
    tidy_up(disk_, directory_);
    return done;
  }

  void keep_cut() const {
    if (cut_ != nullptr) cluster_.keep(cut_, idle_timeouts_);
  }

  Result<ClusterCutPtr> take_cut(const Manifest& before) {
    std::set<GroupId> groups;
    for (const auto& [group, hash] : before.hashes)
      groups.insert(group);
    const detail::Awaited<ClusterCutPtr> taken;
    cluster_.cut(std::move(groups), {taken, cluster_.executor()});
    auto cut = taken.wait(stop_);
    may_retry_ = !cut && cut.error() != Errc::stopped;
    // The next attempt needs the newer list too.
    if (auto listed = may_retry_ || cut ? read_list() : Result<void>(); !listed) {
      may_retry_ = false;
      return std::move(listed).error();
    }
    if (!cut || manifest_of(*cluster_.list()).text() == before.text()) return cut;
    may_retry_ = true;
    return Error(Errc::unavailable, "a group was added or removed meanwhile");
  }

  Result<void> write(Manifest& manifest, const ClusterCut* cut) {
    manifest.taken = {unix_seconds_now(), cluster_.engine().options().identity.cluster};
    for (const auto& each : manifest.hashes) {
      const GroupId group = each.first;
      const auto written = cut != nullptr
                               ? write_group(manifest, group, cut->parts.at(group))
                               : repeat([&] { return write_group(manifest, group, {}); });
      if (!written)
        return Error(
            written.error().code(),
            format_text("the backup of group {}: {}", group.value, written.error().message()));
    }
    if (auto synced = disk_.sync_directory(directory_); !synced) return synced;
    if (auto saved = write_saved_hosts(disk_, directory_, cluster_); !saved) return saved;
    const std::string text = manifest.text();
    return storage::write_file_atomically(
        disk_, directory_ + kManifestName, std::as_bytes(std::span(text)));
  }

  Result<void> write_group(Manifest& manifest, GroupId group, const ClusterCut::Part& part) {
    const std::string unnamed = directory_ + "/unfinished";
    const auto count = [this](const BackupProgress& own) {
      if (options_.progress) options_.progress({earlier_bytes_ + own.done_bytes});
    };
    FetchedState state(cluster_, group, part, stop_, [this] { keep_cut(); });
    const auto written = write_backup(state, unnamed, {&disk_, count});
    // The next cut would most likely ask the same replica.
    may_retry_ = state.may_retry() &&
                 (options_.may_be_torn || written.error() != Errc::state_machine_failed);
    const auto hash =
        written ? hash_of_file(disk_, unnamed, [this] { keep_cut(); }) : written.error();
    if (!hash) return hash.error();
    earlier_bytes_ += written->content_bytes;
    manifest.hashes.at(group) = *hash;
    return disk_.rename(unnamed, directory_ + manifest.file_of(group));
  }

  Placement& cluster_;
  const std::string directory_;
  const BackupOptions options_;
  const std::stop_token stop_;
  storage::Disk& disk_ = options_.disk == nullptr ? storage::posix_disk() : *options_.disk;
  ListedBy listed_by_ = ListedBy::quorum;
  ClusterCutPtr cut_;
  std::uint64_t idle_timeouts_ = 60;  // after which the hosts let go of the cut
  std::uint64_t earlier_bytes_ = 0;
  bool may_retry_ = false;  // after the last error
};

}  // namespace

std::string Manifest::text() const {
  std::string text = std::string(kManifestHead) + (removed.empty() ? "1\n" : "2\n");
  if (range)
    text = format_text("{}3\nrange {} {}\n", kManifestHead, range->first.value, range->count);
  if (range && taken)
    text += format_text("taken {} {}\n", taken->unix_seconds, to_string(taken->cluster));
  for (const GroupId group : removed)
    text += format_text("removed {}\n", group.value);
  for (const auto& [group, hash] : hashes)
    text += format_text("group {} {}\n", group.value, hash);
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
  return format_text("/group-{}-{}.backup", group.value, hashes.at(group).substr(0, 16));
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

Result<std::string> hash_of_file(storage::Disk& disk,
                                 const std::string& path,
                                 const std::function<void()>& on_read) {
  const auto file = disk.open_readable(path);
  if (!file) return file.error();
  std::vector<std::byte> buffer(std::size_t{1} << 20);
  std::uint64_t offset = 0;
  const auto hash = config::sha256([&]() -> Result<std::span<std::byte>> {
    const auto count = (*file)->read_at(offset, buffer);
    if (!count) return count.error();
    offset += *count;
    on_read();
    return std::span(buffer).first(*count);
  });
  if (!hash) return hash.error();
  std::string digits;
  for (const char each : *hash)
    digits += format_text("{:02x}", static_cast<unsigned char>(each));
  return digits;
}

Result<void> write_saved_hosts(storage::Disk& disk,
                               const std::string& directory,
                               const Placement& cluster) {
  const HostListPtr list = cluster.list();
  HostList source{.version = {}, .hosts = list->hosts, .origin = list->origin};
  base::Heritage heritage = cluster.heritage();
  heritage.origins = {list->origin};
  for (const auto& [id, host] : list->hosts) {
    if (host.is_founder && !host.is_retired)
      heritage.add({.lone_founders = {{id, host.member.peer_urls}}});
  }
  for (const auto& [id, host] : list->former_founders) {
    if (!std::ranges::contains(list->departed, id))
      heritage.add({.lone_founders = {{id, host.peer_urls}}});
  }
  if (!source.hosts.empty())
    source.hosts.begin()->second.member.attributes[base::kHeritageAttribute] = heritage.text();
  return storage::write_file_atomically(
      disk, directory + kHostsName, base::encode_record(source).span());
}

Result<HostList> read_saved_hosts(storage::Disk& disk, const std::string& directory) {
  const std::string path = directory + kHostsName;
  if (!disk.exists(path)) return HostList();
  const auto text = storage::read_file(disk, path, std::size_t{16} << 20);
  if (!text) return text.error();
  if (auto saved = base::decode_record<HostList>(Bytes::copy_of(*text))) return *std::move(saved);
  return Error(Errc::corrupt_data,
               path + " is damaged: copy it again. Or remove it, and make sure that no old host " +
                   "starts again");
}

std::uint64_t unix_seconds_now() {
  return static_cast<std::uint64_t>(std::chrono::system_clock::now().time_since_epoch() /
                                    std::chrono::seconds(1));
}

Result<ListedBy> back_up_cluster(Placement& cluster,
                                 const std::string& directory,
                                 const BackupOptions& options,
                                 const std::stop_token& stop) {
  auto listed = ClusterBackup(cluster, directory, options, stop).run();
  if (listed && !options.may_be_stale) {
    cluster.engine().note_backup();
    // The backup is complete, so a failure of this only leaves the earlier time in the status.
    const detail::Awaited<void> noted;
    cluster.change({.backed_up_at = unix_seconds_now()}, {noted, cluster.executor()});
    static_cast<void>(noted.wait(stop));
  }
  if (listed && *listed == ListedBy::this_host)
    cluster.log().log(LogLevel::warn, "backup_list_unconfirmed", kUnconfirmedList);
  return listed;
}

}  // namespace raftkit::placement
