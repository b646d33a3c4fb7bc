#include "assembly/host_directory.hpp"

#include <algorithm>
#include <utility>

#include "raftkit/shared_log.hpp"

#include "assembly/data_directory.hpp"
#include "base/no_throw.hpp"
#include "storage/snapshots/group_directory.hpp"

namespace raftkit::assembly {

namespace {

constexpr const char* kReplaceHost =
    "This host cannot continue with the remaining data: keep this directory, start it as a new "
    "host, with an empty "
    "--data-dir and --initial-join. Without a placement, then replace its replica in each group";

std::vector<Member> founders_of(const Identity& identity, const config::MemberOptions& options) {
  std::vector<Member> founders;
  const auto cluster = described_cluster(identity, options);
  if (!cluster || cluster->id != identity.cluster) return founders;
  for (const config::ClusterMember& member : cluster->members)
    founders.push_back({.id = member.id, .peer_urls = member.peer_urls});
  return founders;
}

}  // namespace

HostDirectory::HostDirectory(storage::Disk& disk, const HostLaunchOptions& launch)
    : disk_(disk),
      launch_(launch),
      options_(launch.member),
      log_(launch.log_sink),
      member_(options_.data_dir + "/member"),
      log_place_(member_, options_.wal_dir),
      log_kind_(*find_log_kind(config::LogStorageKind::wal, launch.log)) {}

Result<std::optional<Identity>> HostDirectory::examine() const {
  if (auto checked = check_log_kind(); !checked) return checked.error();
  auto identity = read_identity(disk_, path("identity"));
  if (!identity && identity.error() == Errc::not_found) {
    if (auto checked = check_no_parts(); !checked) return checked.error();
    return std::optional<Identity>();
  }
  if (!identity) return with_remedy(identity.error(), kReplaceHost);
  if (identity->is_witness) {
    return Error(Errc::invalid_option,
                 "--data-dir " + options_.data_dir +
                     " belongs to a witness, which a host cannot adopt. Nothing was changed: start "
                     "it as a single member with --witness, or give the host an empty --data-dir");
  }
  if (auto checked = check_log(*identity); !checked)
    return with_remedy(checked.error(), identity->is_host ? kReplaceHost : kReplace);
  if (auto checked = check_initial_options(*identity, options_, *log_); !checked)
    return checked.error();
  if (!identity->is_host) {
    if (auto checked = check_member_parts(disk_, member_, *identity); !checked)
      return checked.error();
    identity->founders = founders_of(*identity, options_);
  }
  return std::optional(*std::move(identity));
}

Result<void> HostDirectory::check_log_kind() const {
  const auto kinds = log_kinds();
  const auto other = std::find_if(kinds.begin(), kinds.end(), [this](const LogKind& kind) {
    return &kind != &log_kind_ && disk_.exists(log_place_.path(kind));
  });
  if (other == kinds.end()) return {};
  if (launch_.log)
    return Error(Errc::invalid_option,
                 log_place_.path(*other) +
                     " holds one of raftkit's logs, but HostLaunchOptions::log is set. Nothing was "
                     "changed: start without it, or with an empty --data-dir");
  const bool is_leveldb = &*other == find_log_kind(config::LogStorageKind::leveldb, {});
  return Error(Errc::not_supported,
               log_place_.path(*other) + " holds " +
                   (is_leveldb ? "a LevelDB log" : "a log of the application's own log storage") +
                   ", but a host needs the write-ahead log or HostLaunchOptions::log. Nothing was "
                   "changed: set that, or replace this member by one with --log-storage wal, and "
                   "start that one as a host");
}

Result<void> HostDirectory::check_no_parts() const {
  for (const char* part : {"groups", "snapshots", "state"}) {
    if (!disk_.exists(path(part))) continue;
    // A volume for the state machines may be mounted there.
    const auto names = disk_.list(path(part));
    if (std::string_view(part) == "groups" && names &&
        std::ranges::count(*names, "lost+found") == std::ssize(*names))
      continue;
    return Error(Errc::corrupt_data,
                 path("identity") + " is missing, but " + path(part) +
                     " exists. If the first start of a single member was interrupted, remove " +
                     member_ + " and start again. " + kReplaceHost);
  }
  return {};
}

// A host may hold no group at all, so only the absence of segments shows that its log is lost.
Result<void> HostDirectory::check_log(const Identity& identity) const {
  if (auto checked = log_place_.check(disk_, log_kind_, identity); !checked) return checked;
  if (launch_.log) return {};
  const std::string directory = log_place_.path(log_kind_);
  const auto names = disk_.list(directory);
  if (!names) return names.error();
  const auto is_segment = [](const std::string& name) { return name.ends_with(".wal"); };
  if (std::any_of(names->begin(), names->end(), is_segment)) return {};
  return Error(Errc::corrupt_data,
               directory + " is empty, but " + path("identity") + " says that it was in use");
}

Result<void> HostDirectory::open_log() {
  if (log_store_ != nullptr) return {};
  if (auto made = log_place_.make(disk_); !made) return made.error();
  LogSettings settings{
      log_place_.path(log_kind_), log_, options_.max_wals, launch_.log, launch_.segment_bytes};
  settings.state_directory = state_directory_to_watch(options_, "groups");
  settings.may_repair = options_.max_repairs > 0;
  auto log_store = base::no_throw(Errc::storage_failed, [&] {
    return base::not_null(
        Errc::storage_failed, "HostLaunchOptions::log", log_kind_.open(disk_, settings));
  });
  if (!log_store) return with_remedy(log_store.error(), kReplaceHost);
  if (dynamic_cast<SharedLog*>(log_store->get()) == nullptr)
    return Error(Errc::not_supported, "HostLaunchOptions::log does not implement SharedLog");
  log_store_ = *std::move(log_store);
  return {};
}

Result<bool> HostDirectory::is_blank() {
  if (auto opened = open_log(); !opened) return std::move(opened).error();
  const LogCatalog catalog = dynamic_cast<SharedLog&>(*log_store_).catalog();
  return catalog.stored.empty() && catalog.erased.empty();
}

Result<HostParts> HostDirectory::open(const Identity& identity) {
  if (auto opened = open_log(); !opened) return std::move(opened).error();
  Result<void> done;
  if (!identity.is_host) {
    done = adopt(identity, *log_store_);
  } else if (!disk_.exists(path("identity"))) {
    done = initialise(identity, *log_store_);
  }
  if (!done) return std::move(done).error();
  if (auto moved = move_into_group_zero(); !moved) return in_data_dir(moved.error());
  auto stores = base::no_throw(Errc::io_error, [this] {
    return launch_.stores ? launch_.stores(disk_, path("groups"))
                          : storage::open_file_group_stores(disk_, path("groups"));
  });
  if (!stores) return in_data_dir(stores.error());
  return HostParts{.log = std::move(log_store_),
                   .stores = *std::move(stores),
                   .transport = {},
                   .log_sink = log_};
}

// The identity comes after the log, because it says that the log exists.
Result<void> HostDirectory::initialise(const Identity& identity, LogStorage& log_store) const {
  const LogCatalog catalog = dynamic_cast<SharedLog&>(log_store).catalog();
  if (!catalog.stored.empty() || !catalog.erased.empty()) {
    return Error(Errc::corrupt_data,
                 path("identity") + " is missing, but " + log_place_.path(log_kind_) +
                     " was in use. " + log_place_.remedy_for_used_log() + kReplaceHost);
  }
  if (auto claimed = log_place_.claim(disk_, identity); !claimed) return claimed;
  if (auto written = write_identity(disk_, path("identity"), identity); !written)
    return in_data_dir(written.error());
  log_->log(LogLevel::info,
            "host_bootstrap",
            identity.founders.empty() ? "initialised a new host of a running cluster"
                                      : "initialised a host of a new cluster",
            {{"cluster", to_string(identity.cluster)},
             {"host", to_string(identity.member)},
             {"name", options_.name}});
  return {};
}

// The identity changes before anything moves, so that launch() never sees half of the move.
Result<void> HostDirectory::adopt(Identity identity, LogStorage& log_store) const {
  if (auto begun = check_log_is_begun(log_store, log_place_.path(log_kind_), path("identity"));
      !begun)
    return begun;
  identity.is_host = true;
  if (auto written = write_identity(disk_, path("identity"), identity); !written)
    return in_data_dir(written.error());
  log_->log(LogLevel::warn,
            "member_adopted",
            "the data of this member are now group 0 of a host; programs that run a single member "
            "can no longer use this data directory",
            {{"cluster", to_string(identity.cluster)}, {"host", to_string(identity.member)}});
  return {};
}

// Every start calls this, because a crash may have interrupted the adoption.
Result<void> HostDirectory::move_into_group_zero() const {
  const std::string group = storage::group_directory(path("groups"), GroupId{0});
  for (const char* part : {"snapshots", "state"}) {
    if (!disk_.exists(path(part))) continue;
    auto done = disk_.create_directories(group);
    // A kill may have left these directories created but not durable.
    if (done) done = disk_.sync_directory(member_);
    if (done) done = disk_.sync_directory(path("groups"));
    if (done) done = disk_.rename(path(part), group + "/" + part);
    if (done) done = disk_.sync_directory(group);
    if (done) done = disk_.sync_directory(member_);
    if (!done) return done;
  }
  return {};
}

Error HostDirectory::in_data_dir(const Error& error) const {
  return in_context("--data-dir " + options_.data_dir, error);
}

}  // namespace raftkit::assembly
