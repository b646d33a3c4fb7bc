#include "assembly/placed_host.hpp"

#include <algorithm>
#include <sstream>

#include "raftkit/detail/text.hpp"
#include "raftkit/storage.hpp"

#include "assembly/data_directory.hpp"
#include "assembly/first_start.hpp"
#include "assembly/succession.hpp"
#include "base/no_throw.hpp"
#include "base/records.hpp"
#include "config/digest.hpp"
#include "driver/recovery.hpp"
#include "placement/cluster_backup.hpp"
#include "placement/disk_watch.hpp"
#include "storage/disk/path.hpp"
#include "storage/snapshots/archive_format.hpp"
#include "storage/snapshots/group_directory.hpp"

namespace raftkit {

Result<void> PlacementOptions::validate() const {
  const auto wrong = [](const std::string& field, std::uint64_t value, const char* bound) {
    return Error(Errc::invalid_option,
                 format_text("PlacementOptions::{} = {}: must be {}", field, value, bound));
  };
  if (groups > HostOptions().max_groups) return wrong("groups", groups, "at most 100000");
  if (replicas < 1 || replicas > 9) return wrong("replicas", replicas, "from 1 to 9");
  if (max_moves < 1) return wrong("max_moves", max_moves, "at least 1");
  if (max_disk_use < 1 || max_disk_use > 100)
    return wrong("max_disk_use", max_disk_use, "from 1 to 100");
  if (replace_after.count() <= 0)
    return Error(Errc::invalid_option, "--replace-after must be positive");
  return {};
}

void PlacementOptions::add_flags(config::OptionTable& table) {
  const config::GuardedOptions guarded(table);
  table.add({"zone",
             "Placement",
             "Zone of this host, such as its rack. The replicas of a group lie in different zones "
             "where possible."},
            config::bind_plain(zone));
  table.add({"machine",
             "Placement",
             "Name of the machine, if it runs several hosts. They never have replicas of the same "
             "group. Without it, hosts on one kernel avoid each other where they can."},
            config::bind_plain(machine));
  table.add({"replace-after",
             "Placement",
             "Time after which the replicas of an unreachable host are replaced. It should outlast "
             "a reboot."},
            config::bind(replace_after));
  table.add({"max-moves", "Placement", "Most replicas that move at a time in the whole cluster."},
            config::bind(max_moves));
  table.add(
      {.name = "max-disk-use",
       .group = "Placement",
       .help = "Share of this host's disk above which it gets no replicas, and gives some up.",
       .unit = "%",
       .is_replaceable = true},
      config::bind(max_disk_use, {1, 100}));
  table.add({.name = "find-hosts",
             .group = "Placement",
             .help = "Peer URLs at which hosts of the cluster can be found, such as a name for all "
                     "of them. A new host joins the cluster that answers there.",
             .is_replaceable = true},
            config::bind_plain(find_hosts));
}

namespace assembly {

namespace {

std::string manifest_copy_in(const config::MemberOptions& member) {
  return member.data_dir + "/member/restored";
}

std::string seeded_mark_in(const config::MemberOptions& member) {
  return member.data_dir + "/member/seeded";
}

std::string clone_mark_in(const config::MemberOptions& member) {
  return member.data_dir + "/member/clone";
}

std::string replaced_mark_in(const config::MemberOptions& member) {
  return member.data_dir + "/member/replaced";
}

std::function<void()> marking(storage::Disk& disk, const std::string& mark) {
  return [&disk, mark] {
    static_cast<void>(base::no_throw(
        Errc::io_error, [&] { return storage::write_file_atomically(disk, mark, {}); }));
  };
}

std::uint64_t digest_of(const std::string& text) {
  return config::digest_prefix(text).value() | 1U;
}

/// A backup that cannot be read equals no other.
std::uint64_t digest_of_backup(storage::Disk& disk, const std::string& path) {
  auto manifest = placement::Manifest::read(disk, path);
  if (manifest) manifest->range.reset();
  return digest_of(manifest ? manifest->text() : path);
}

Result<placement::Manifest> verified_manifest(storage::Disk& disk,
                                              const HostLaunchOptions& options) {
  const std::string& directory = options.member.initial_backup;
  auto manifest = placement::Manifest::read(disk, directory + placement::kManifestName);
  if (!manifest) return manifest;
  placement::HostList saved{.version = {}, .range = manifest->range};
  for (const auto& [group, hash] : manifest->hashes)
    saved.groups.try_emplace(group);
  for (const GroupId group : manifest->removed)
    saved.groups[group].stage = placement::Stage::removed;
  const PlacementOptions& wanted = options.placement.value();
  if (auto why = saved.objection_to({wanted.first_group, wanted.groups}); !why.empty())
    return Error(Errc::invalid_option, std::move(why));
  for (const auto& [group, hash] : manifest->hashes) {
    options.log_sink->log(LogLevel::info,
                          "backup_check",
                          "verifying the backup of a group",
                          {{"group", std::to_string(group.value)}});
    if (auto sound = manifest->verify(disk, directory, group); !sound)
      return std::move(sound).error();
  }
  return manifest;
}

/// The old group may have acknowledged these commands, although this replica never learned that.
Result<void> save_commands(storage::Disk& disk,
                           const std::string& path,
                           LogStorage& log,
                           const LogRange& range) {
  std::string text;
  auto read =
      driver::for_each_entry(log, range.group, range.first, range.last, [&](const Entry& entry) {
        if (entry.type != EntryType::normal || entry.payload.empty()) return Result<void>();
        text += to_string(entry.id.index) + " " + to_string(entry.id.term) + " ";
        for (const std::byte each : entry.payload.span())
          text += format_text("{:02x}", std::to_integer<unsigned>(each));
        text += '\n';
        return Result<void>();
      });
  if (!read || text.empty()) return read;
  return storage::write_file_atomically(disk, path, std::as_bytes(std::span(text)));
}

void save_state(storage::Disk& disk,
                const std::string& stem,
                runtime::Group& group,
                detail::Completion<Result<std::string>> done) {
  const driver::Driver& own = group.replica().driver();
  if (own.is_witness() || own.applied_index() <= driver::kBootstrap.index) return done(stem + ".*");
  if (!own.takes_requests()) return done(Errc::stopped);
  group.borrow()->async_backup(
      stem + ".backup",
      {.disk = &disk, .may_be_stale = true},
      [stem, done = std::move(done)](const Result<BackupInfo>& written) mutable {
        written ? done(stem + ".*") : done(written.error());
      });
}

}  // namespace

/// The commands come first. The state may advance meanwhile, but leaves no gap before them.
placement::SetAside setting_aside(storage::Disk& disk, const config::MemberOptions& member) {
  return [&disk, parent = member.data_dir + "/member"](
             runtime::Group& group, detail::Completion<Result<std::string>> given) {
    const driver::Driver& own = group.replica().driver();
    const LogRange range{group.id(), own.applied_index() + 1, own.status().last};
    const std::string directory = parent + "/set-aside";
    const std::string stem = directory + "/group-" + std::to_string(group.id().value) + "-" +
                             to_string(group.replica().member());
    const auto done = std::make_shared<decltype(given)>(std::move(given));
    runtime::Engine& engine = group.engine();
    engine.after_writes([=, &disk, &engine, weak = group.weak_from_this()] {
      const auto saved = base::no_throw(Errc::io_error, [&] {
        auto made = disk.create_directories(directory);
        if (made) made = disk.sync_directory(parent);
        return made ? save_commands(disk, stem + ".commands", engine.log(), range) : made;
      });
      engine.in_strand({nullptr, [=, &disk, &engine] {
                          const auto alive = engine.is_finished() ? nullptr : weak.lock();
                          if (!saved) return (*done)(saved.error());
                          if (alive == nullptr) return (*done)(Errc::stopped);
                          save_state(disk, stem, *alive, std::move(*done));
                        }});
    });
  };
}

placement::MeasureDisk measuring(storage::Disk& disk, const config::MemberOptions& member) {
  return [&disk, root = member.data_dir + "/member/groups"](const std::vector<GroupId>& groups) {
    // A host with stores of its own may have no such directory.
    placement::DiskSpace space =
        placement::space_of(disk, disk.exists(root) ? root : storage::parent_directory(root));
    for (const GroupId group : groups)
      space.sizes.push_back(storage::tree_bytes(disk, storage::group_directory(root, group)));
    space.set_aside_bytes =
        storage::tree_bytes(disk, storage::parent_directory(root) + "/set-aside");
    return space;
  };
}

Result<void> take_cluster_backup(storage::Disk& disk, HostLaunchOptions& options, StartPort& port) {
  config::MemberOptions& member = options.member;
  const std::string copy = manifest_copy_in(member);
  const std::string mark = seeded_mark_in(member);
  if (options.seed && member.initial_backup.empty() && !is_joining(member)) {
    if (auto marked = storage::write_file_atomically(disk, mark, {}); !marked) return marked;
  } else if (disk.exists(mark)) {
    if (auto cleared = disk.remove_file(mark); !cleared) return cleared;
  }
  if (member.initial_backup.empty() || is_joining(member)) {
    if (auto cleared = write_heritage(disk, member.data_dir, {}); !cleared) return cleared;
    return disk.exists(copy) ? disk.remove_file(copy) : Result<void>();
  }
  auto manifest = verified_manifest(disk, options);
  if (!manifest) return in_context("--initial-backup " + member.initial_backup, manifest.error());
  const auto saved = placement::read_saved_hosts(disk, member.initial_backup);
  if (!saved) return in_context("--initial-backup", saved.error());
  Restore restore{.kind = Restore::Kind::hosts,
                  .backup = member.initial_backup,
                  .source = {},
                  .own_urls = config::texts(member.initial_advertise_peer_urls),
                  .founder_urls = urls_to_ask(member)};
  std::ranges::sort(restore.own_urls);
  Membership& source = restore.source;
  for (const auto& [id, host] : saved->hosts) {
    if (!host.is_dead && !host.is_retired) source.voters.push_back(id);
    source.members.push_back(host.member);
  }
  const auto heritage = review_restore(restore, port);
  if (!heritage) return heritage.error();
  if (auto recorded = write_heritage(disk, member.data_dir, *heritage); !recorded) return recorded;
  manifest->range.reset();  // It has been checked, and would keep a host from a rollback.
  const std::string text = manifest->text();
  return storage::write_file_atomically(disk, copy, std::as_bytes(std::span(text)));
}

Result<bool> withdraw_replaced_mark(storage::Disk& disk, const config::MemberOptions& member) {
  const std::string mark = replaced_mark_in(member);
  if (!disk.exists(mark)) return false;
  if (member.withdraw_verdict) {
    return disk.remove_file(mark)
        .and_then([&] { return disk.sync_directory(storage::parent_directory(mark)); })
        .transform([] { return true; });
  }
  return Error(Errc::history_mismatch,
               "the host of --data-dir " + member.data_dir +
                   " has met another history of its cluster, after a restore" + base::kChooseSide);
}

Result<void> remember_contacts(storage::Disk& disk,
                               const config::MemberOptions& member,
                               bool is_first_start,
                               std::vector<PeerAddress>& contacts) {
  constexpr std::size_t most_bytes = std::size_t{64} << 10;
  const std::string path = member.data_dir + "/member/contact";
  if (is_first_start) {
    if (contacts.empty()) return disk.exists(path) ? disk.remove_file(path) : Result<void>();
    const Bytes record = base::encode_record(
        Member{.id = contacts.front().node, .peer_urls = contacts.front().peer_urls});
    return storage::write_file_atomically(disk, path, std::as_bytes(std::span(record.view())));
  }
  // A host that is listed needs no contact, so a file that cannot be read is no error.
  const auto saved = storage::read_file(disk, path, most_bytes);
  const auto contact = base::decode_record<Member>(Bytes::copy_of(saved ? *saved : ""));
  if (contacts.empty() && saved && contact) contacts.push_back({contact->id, contact->peer_urls});
  return {};
}

void add_held_level(storage::Disk& disk,
                    const config::MemberOptions& member,
                    placement::Setup& setup) {
  const std::string path = member.data_dir + "/member/held-level";
  setup.store_held_level = [&disk, path](std::optional<std::uint32_t> level) {
    return base::no_throw(Errc::io_error, [&]() -> Result<void> {
      if (!level) return disk.exists(path) ? disk.remove_file(path) : Result<void>();
      const std::string text = std::to_string(*level) + "\n";
      return storage::write_file_atomically(disk, path, std::as_bytes(std::span(text)));
    });
  };
  if (!disk.exists(path)) return;
  const auto text = storage::read_file(disk, path, 64);
  // If the file is damaged, the lowest hold is the safe one until the list has come.
  std::istringstream(text ? *text : "") >> setup.held_level.emplace(0);
}

void add_accepted_range(storage::Disk& disk,
                        const config::MemberOptions& member,
                        placement::Setup& setup) {
  const std::string path = member.data_dir + "/member/group-range";
  setup.store_range = [&disk, path](const placement::GroupRange& range) {
    const std::string text = format_text("{} {}\n", range.first.value, range.count);
    return base::no_throw(Errc::io_error, [&] {
      return storage::write_file_atomically(disk, path, std::as_bytes(std::span(text)));
    });
  };
  const auto text = storage::read_file(disk, path, 64);
  placement::GroupRange range;
  if (text && std::istringstream(*text) >> range.first.value >> range.count)
    setup.accepted_range = range;
}

Result<void> add_identity_files(storage::Disk& disk,
                                const config::MemberOptions& member,
                                placement::Setup& setup) {
  const std::string mark = clone_mark_in(member);
  if (disk.exists(mark))
    return Error(
        Errc::duplicate_member,
        "--data-dir " + member.data_dir +
            " is a copy of the directory of a running host. Start with an empty one. If the "
            "original is gone for good, remove " +
            mark + " instead");
  setup.mark_as_clone = marking(disk, mark);
  setup.mark_as_replaced = marking(disk, replaced_mark_in(member));
  const std::string path = member.data_dir + "/member/addresses";
  setup.store_addresses = [&disk, path](const placement::HostList& addresses) {
    return base::no_throw(Errc::io_error, [&] {
      return storage::write_file_atomically(disk, path, base::encode_record(addresses).span());
    });
  };
  // Without the file, the groups' own records serve until the list has come.
  const auto text = storage::read_file(disk, path, std::size_t{16} << 20);
  if (auto stored = base::decode_record<placement::HostList>(Bytes::copy_of(text ? *text : "")))
    setup.addresses = *std::move(stored);
  return {};
}

placement::ServiceMark mark_of(storage::Disk& disk, const HostLaunchOptions& options) {
  const config::MemberOptions& member = options.member;
  placement::ServiceMark mark{digest_of(member.initial_cluster_token), member.program_name};
  if (!member.initial_backup.empty())
    mark.backup = digest_of_backup(disk, member.initial_backup + placement::kManifestName);
  return mark;
}

placement::ServiceMark proven_part(placement::ServiceMark mark,
                                   storage::Disk& disk,
                                   const Identity& identity,
                                   const config::MemberOptions& member) {
  const auto described = described_cluster(identity, member);
  if (!described || described->id != identity.cluster) mark.token = 0;
  const std::string copy = manifest_copy_in(member);
  mark.backup = disk.exists(copy) ? digest_of_backup(disk, copy) : 0;
  return mark;
}

std::string token_suffix(storage::Disk& disk, const config::MemberOptions& member) {
  // A founder without the seed could otherwise found empty groups.
  if (disk.exists(seeded_mark_in(member))) return " seeded";
  const auto manifest = placement::Manifest::read(disk, manifest_copy_in(member));
  if (!manifest) return {};
  const std::string text = manifest->text();
  return text.substr(text.rfind(' '));
}

void add_seeds(storage::Disk& disk, const HostLaunchOptions& options, placement::Setup& setup) {
  if (!disk.exists(seeded_mark_in(options.member))) return;
  const auto make = std::make_shared<const decltype(options.seed)>(options.seed);
  for (std::uint64_t each = 0; each < setup.options.groups; ++each) {
    const GroupId group{setup.options.first_group.value + each};
    setup.backup[group] = [make, group]() -> Result<Seed> {
      if (*make) return (*make)(group);
      return Error(Errc::invalid_option,
                   "the founding is not finished: start with HostLaunchOptions::seed again");
    };
  }
}

Result<void> add_cluster_backup(storage::Disk& disk,
                                const config::MemberOptions& member,
                                placement::Setup& setup) {
  if (!disk.exists(manifest_copy_in(member))) return {};
  const auto manifest = placement::Manifest::read(disk, manifest_copy_in(member));
  if (!manifest)
    return Error(manifest.error().code(),
                 manifest.error().message() +
                     ": remove the file if all groups are founded, and otherwise copy the backup's "
                     "MANIFEST there");
  setup.removed = manifest->removed;
  for (const auto& each : manifest->hashes) {
    setup.backup[each.first] = seed_from_source(
        [&disk,
         group = each.first,
         own = placement::Manifest{{each}},
         directory = member.initial_backup]() -> Result<std::unique_ptr<SnapshotSource>> {
          if (directory.empty())
            return Error(Errc::invalid_option,
                         "the restore is not finished: start with --initial-backup again");
          if (auto sound = own.verify(disk, directory, group); !sound)
            return std::move(sound).error();
          return open_backup(directory + own.file_of(group), {&disk});
        });
  }
  return {};
}

}  // namespace assembly

}  // namespace raftkit
