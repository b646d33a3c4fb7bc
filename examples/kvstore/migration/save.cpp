#include "migration/save.hpp"

#include <filesystem>
#include <stdexcept>

#include "raftkit/storage.hpp"

#include "backup/export.hpp"
#include "backup/progress_timer.hpp"
#include "migration/salvage.hpp"
#include "migration/scratch_overlay.hpp"
#include "migration/staging.hpp"
#include "proto/rpc.pb.h"
#include "state_machine/kv_state_machine.hpp"

namespace kvstore::migration {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Index;
using raftkit::LogLevel;
using raftkit::LogStorage;
using raftkit::Result;
using raftkit::storage::Disk;

namespace {

constexpr std::size_t kReplayBatchBytes = std::size_t{4} << 20;

Result<std::unique_ptr<raftkit::storage::FileLock>> lock_member(const SaveOptions& options) {
  const std::string member = options.data_dir + "/member";
  const std::string where = "--data-dir " + options.data_dir;
  const bool has_remains = options.salvage != nullptr && options.disk->exists(member + "/state");
  if (has_remains || options.disk->exists(member + "/identity")) {
    auto lock = options.disk->lock(member + "/lock");
    if (lock || !(lock.error() == Errc::already_locked)) return lock;
    return Error(Errc::already_locked,
                 where +
                     " is in use by a running member: use 'etcdctl snapshot save', or stop the "
                     "member first");
  }
  if (options.disk->exists(member + "/snap/db")) {
    return Error(Errc::invalid_option,
                 where + " holds the data of etcd: start etcd, and use 'etcdctl snapshot save'");
  }
  return Error(Errc::not_found,
               where + " is not a data directory, or this user cannot read it: " + member +
                   "/identity was not found");
}

Result<std::string> read_identity(const SaveOptions& options) {
  return raftkit::storage::read_file(*options.disk, options.data_dir + "/member/identity", 4096);
}

/// Other errors are left to lock_member(), which explains them.
Result<void> check_not_witness(const SaveOptions& options) {
  const auto identity = read_identity(options);
  if (!identity || !identity->starts_with("raftkit witness ")) return {};
  return Error(Errc::is_witness,
               "--data-dir " + options.data_dir +
                   " belongs to a witness, which stores no data: save from a data member");
}

Result<std::unique_ptr<LogStorage>> open_member_log(Disk& disk, const SaveOptions& options) {
  const std::string member = options.data_dir + "/member";
  const std::string home = options.wal_dir.empty() ? member : options.wal_dir;
  if (options.wal_dir.empty() || are_same_store(disk, home + "/identity", member + "/identity")) {
    if (disk.exists(home + "/wal")) {
      return raftkit::storage::open_wal_log_storage(
          disk,
          {.directory = home + "/wal", .log_sink = options.log, .drop_damaged_segments = true});
    }
    if (disk.exists(home + "/log"))
      return raftkit::storage::open_leveldb_log_storage(disk, {.directory = home + "/log"});
  }
  return Error(Errc::invalid_option,
               "the log of --data-dir " + options.data_dir + " is not in " + home +
                   ": use the same --wal-dir as the member does");
}

Result<void> apply_entries(KvStateMachine& machine, const std::vector<raftkit::Entry>& entries) {
  std::vector<raftkit::Command> commands;
  for (const raftkit::Entry& entry : entries) {
    if (entry.type == raftkit::EntryType::normal && !entry.payload.empty())
      commands.push_back({entry.id, entry.payload});
  }
  std::vector<raftkit::Bytes> results(commands.size());
  try {
    machine.apply(commands, entries.back().id, results);
  } catch (const std::runtime_error& error) {
    return Error(machine.is_damaged() ? Errc::corrupt_data : Errc::state_machine_failed,
                 error.what());
  }
  return {};
}

/// Returns the first entry that the store lacks.
Result<Index> first_to_replay(const raftkit::LoadedLog& log, Index applied) {
  if (log.last == Index{0}) {
    return Error(
        Errc::not_found,
        "this member has not received any data from its cluster: save from another member");
  }
  // The log of a cluster that began without data starts after an empty snapshot at index 1.
  if (applied > log.last || log.base.index > std::max(applied, Index{1})) {
    return Error(Errc::corrupt_data,
                 "the store has applied index " + to_string(applied) +
                     ", but the log continues from " + to_string(log.base.index) + " to " +
                     to_string(log.last));
  }
  return std::max(applied, log.base.index) + 1;
}

/// A member may have stopped after it had accepted the leader's snapshot, and before it restored
/// it.
Result<void> restore_received(KvStateMachine& machine,
                              Disk& overlay,
                              const raftkit::SnapshotMeta& meta,
                              const SaveOptions& options) {
  if (machine.view()->position().applied >= meta.last.index.value) return {};
  const auto snapshots =
      raftkit::storage::open_file_snapshot_store(overlay, options.data_dir + "/member/snapshots");
  if (!snapshots) return snapshots.error();
  const auto source = (*snapshots)->open(meta.last);
  if (!source) return source.error() == Errc::not_found ? Result<void>() : source.error();
  const auto sink = machine.restore(meta);
  if (!sink) return sink.error();
  for (std::vector<std::byte> buffer(kReplayBatchBytes);;) {
    const auto count = (*source)->read(buffer);
    if (!count) return count.error();
    if (*count == 0) return (*sink)->commit();
    if (auto written = (*sink)->write({buffer.data(), *count}); !written) return written;
  }
}

/// The store is not synced for each write, and neither is the commit index. Any entry of the log
/// may therefore have been acknowledged.
Result<void> replay_log(KvStateMachine& machine, Disk& overlay, const SaveOptions& options) {
  const auto log = open_member_log(overlay, options);
  if (!log) return log.error();
  const auto loaded = (*log)->load({});
  if (!loaded) return loaded.error();
  const raftkit::LoadedLog held = loaded->value_or(raftkit::LoadedLog{});
  if (auto restored = restore_received(machine, overlay, held.snapshot, options); !restored)
    return restored;
  const auto first = first_to_replay(held, Index{machine.view()->position().applied});
  if (!first) return first.error();
  backup::ProgressTimer timer;
  for (Index next = *first; next <= held.last;) {
    if (next == *first || timer.take_turn()) {
      options.log->log(LogLevel::info,
                       "save_replay",
                       "applying the rest of the log to a temporary copy of the store",
                       {{"index", to_string(next)},
                        {"known_commit_index", to_string(held.hard_state.commit)},
                        {"last_index", to_string(held.last)}});
    }
    auto entries = (*log)->read({.group = {},
                                 .first = next,
                                 .last = held.last,
                                 .max_bytes = kReplayBatchBytes,
                                 .accepts_lost = true});
    if (!entries) return entries.error();
    // A salvage keeps the writes before a lost entry.
    entries->erase(std::ranges::find(*entries, raftkit::EntryType::lost, &raftkit::Entry::type),
                   entries->end());
    if (entries->empty())
      return Error(Errc::corrupt_data, "log entry " + to_string(next) + " is damaged");
    for (const raftkit::Entry& entry : *entries) {
      if (options.salvage != nullptr && entry.type == raftkit::EntryType::normal)
        options.salvage->examine(entry.payload);
    }
    if (auto applied = apply_entries(machine, *entries); !applied) return applied;
    next = entries->back().id.index + 1;
  }
  return {};
}

/// A snapshot has no alarms, so its restore would not warn of the corrupt data.
Result<void> check_not_corrupt(const KvStateMachine& machine, const SaveOptions& options) {
  const auto identity = read_identity(options);
  if (!identity) return identity.error();
  for (const mvcc::Alarm& alarm : machine.alarms()) {
    const std::string member = raftkit::to_hex(alarm.member);
    if (alarm.kind != etcdserverpb::CORRUPT || !identity->contains("\nmember=" + member + "\n"))
      continue;
    return Error(Errc::corrupt_data,
                 "the CORRUPT alarm is raised for member " + member +
                     ", so its data differ from the cluster's: save from another member");
  }
  return {};
}

using Opened = Result<std::unique_ptr<KvStateMachine>>;

Opened open_store_in(const std::string& data_dir, const SaveOptions& options, Disk& overlay) {
  mvcc::StoreOptions store;
  store.directory = data_dir + "/member/state";
  store.disk = &overlay;
  store.must_exist = true;
  store.log = options.log;
  return KvStateMachine::open(store);
}

/// Returns the locks of the directories, which must be those of the same cluster.
Result<std::vector<std::unique_ptr<raftkit::storage::FileLock>>> lock_peers(
    const SaveOptions& options) {
  const auto cluster_of = [](const SaveOptions& member) {
    const auto identity = read_identity(member);
    const std::size_t at = identity ? identity->find("\ncluster=") : std::string::npos;
    return at == std::string::npos ? "" : identity->substr(at, identity->find('\n', at + 1) - at);
  };
  std::vector<std::unique_ptr<raftkit::storage::FileLock>> locks;
  SaveOptions peer = options;
  for (const std::string& directory : options.peer_dirs) {
    peer.data_dir = directory;
    auto lock = cluster_of(peer) == cluster_of(options) ? lock_member(peer) : Errc::invalid_option;
    if (!lock) {
      return Error(lock.error().code(),
                   "--peer-dirs: " + directory +
                       " is not the data directory of another stopped member of this cluster");
    }
    locks.push_back(*std::move(lock));
  }
  return locks;
}

Opened open_as_it_is(const SaveOptions& options, Disk& overlay, const std::string& /*scratch*/) {
  auto machine = open_store_in(options.data_dir, options, overlay);
  if (!machine) return machine;
  if (auto replayed = replay_log(**machine, overlay, options); !replayed) return replayed.error();
  if (auto sound = check_not_corrupt(**machine, options); !sound) return sound.error();
  return machine;
}

Opened open_salvaged(const SaveOptions& options, Disk& overlay, const std::string& scratch) try {
  Salvage& salvage = *options.salvage;
  mvcc::StoreOptions store;
  store.directory = scratch + "/salvaged";
  store.disk = options.disk;
  auto machine = KvStateMachine::open(store);
  if (!machine) return machine;
  PeerStores peers;
  std::vector<std::unique_ptr<KvStateMachine>> suspects;
  for (const std::string& directory : options.peer_dirs) {
    SaveOptions of_peer = options;
    of_peer.data_dir = directory;
    auto peer = open_store_in(directory, options, overlay);
    if (peer && check_not_corrupt(**peer, of_peer)) {
      peers.add(*std::move(peer));
    } else if (peer) {
      // The alarm may be for a wrong checksum, and the rest may be the only intact copy.
      suspects.push_back(*std::move(peer));
      options.log->log(LogLevel::warn,
                       "salvage_peer_suspect",
                       "the CORRUPT alarm names another member, so its store is used last; leave "
                       "it out if its digest has differed",
                       {{"directory", directory}});
    } else {
      options.log->log(LogLevel::warn,
                       "salvage_peer_unusable",
                       "the store of another member cannot be opened, and is left out",
                       {{"directory", directory}, {"error", peer.error().message()}});
    }
  }
  for (auto& each : suspects)
    peers.add(std::move(each));
  const auto can_replay = salvage.copy(options.data_dir + "/member/state", peers, **machine);
  if (!can_replay) return can_replay.error();
  const auto replayed =
      *can_replay ? replay_log(**machine, overlay, options)
                  : Error(Errc::corrupt_data, "the record of the applied index is damaged");
  if (!replayed)
    salvage.lose("the newest writes may be missing, because the log cannot be applied: " +
                 replayed.error().message());
  if (auto finished = salvage.finish(**machine); !finished) return finished.error();
  return machine;
} catch (const std::runtime_error& error) {
  return Error(Errc::state_machine_failed, error.what());
}

Result<std::int64_t> write_part(const SaveOptions& options,
                                decltype(&open_as_it_is) open,
                                const std::string& part,
                                const std::string& scratch) {
  Disk& disk = *options.disk;
  if (auto removed = disk.remove_tree(scratch); !removed) return removed.error();
  const auto file = disk.open_writable(part, Disk::Open::truncate);
  if (!file) return file.error();
  if (auto made = disk.create_directories(scratch + "/overlay"); !made) return made.error();
  // Opening a store or a log writes to it. Files that root created would lock the member out.
  const auto overlay = make_scratch_overlay(disk, scratch + "/overlay");
  const auto machine = open(options, *overlay, scratch);
  if (!machine) return machine.error();

  backup::ExportOptions exporting;
  exporting.scratch_directory = scratch + "/export";
  exporting.disk = &disk;
  exporting.log = options.log;
  const auto append = [&](std::string_view piece, std::uint64_t /*remaining*/) {
    return (*file)->append(std::as_bytes(std::span(piece)));
  };
  if (auto done = backup::export_etcd_file((*machine)->view(), exporting, append); !done)
    return done.error();
  if (auto synced = (*file)->sync(); !synced) return synced.error();
  return (*machine)->revision();
}

}  // namespace

Result<std::int64_t> save_snapshot(const SaveOptions& options) {
  Disk& disk = *options.disk;
  if (disk.list(options.path))
    return Error(Errc::invalid_option, options.path + " is a directory: give the name of a file");
  if (auto has_data = check_not_witness(options); !has_data) return has_data.error();
  const auto lock = lock_member(options);
  if (!lock) return lock.error();
  const auto peer_locks = lock_peers(options);
  if (!peer_locks) return peer_locks.error();
  const std::string part = options.path + ".part";
  const std::string scratch = part + ".tmp";
  auto revision = write_part(options, open_as_it_is, part, scratch);
  if (!revision && options.salvage != nullptr && revision.error() != Errc::out_of_space) {
    // This is the only trace of a table that is missing altogether.
    options.salvage->lose("the history, and whatever this damage has destroyed: " +
                          revision.error().message());
    revision = write_part(options, open_salvaged, part, scratch);
  }
  (void)disk.remove_tree(scratch);  // the next save tries again
  const auto renamed = revision ? disk.rename(part, options.path) : Result<void>(revision.error());
  if (!renamed) {
    (void)disk.remove_file(part);
    return renamed.error();
  }
  const std::string parent = std::filesystem::path(options.path).parent_path().string();
  if (auto synced = disk.sync_directory(parent.empty() ? "." : parent); !synced)
    return synced.error();
  return revision;
}

}  // namespace kvstore::migration
