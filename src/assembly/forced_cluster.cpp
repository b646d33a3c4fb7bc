#include "assembly/forced_cluster.hpp"

#include "assembly/data_directory.hpp"
#include "assembly/succession.hpp"
#include "base/text/text.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

constexpr const char* kRecoveryPlan = "/member/recover";

/// The plan is void if the log has grown since, because the member has had a leader then.
bool is_recovery_planned(storage::Disk& disk,
                         const std::string& data_directory,
                         LogStorage& log_store) {
  const std::string path = data_directory + kRecoveryPlan;
  if (!disk.exists(path)) return false;
  const auto planned = storage::read_file(disk, path, 100);
  const auto log = log_store.load({});
  if (planned && log && *log && *planned == std::to_string(log->value().last.value)) return true;
  static_cast<void>(disk.remove_file(path));
  return false;
}

}  // namespace

Result<void> plan_recovery(storage::Disk& disk, const std::string& data_directory, Index last) {
  const std::string text = std::to_string(last.value);
  return storage::write_file_atomically(
      disk, data_directory + kRecoveryPlan, std::as_bytes(std::span(text)));
}

Result<bool> may_split(storage::Disk& disk,
                       LogStorage& log_store,
                       const Identity& identity,
                       const LaunchOptions& launch,
                       StartPort& port) {
  const bool has_flag = launch.member.force_new_cluster;
  const std::string& directory = launch.member.data_dir;
  if (!has_flag && !is_recovery_planned(disk, directory, log_store)) return false;
  const auto known = driver::newest_membership(log_store, {});
  if (!known) return in_context("--force-new-cluster", known.error());
  base::Heritage heritage = base::Heritage::of(**known);
  heritage.add(read_heritage(disk, directory));
  const auto [quorum, rivals] = find_survivors(**known, identity, heritage, port);
  const bool is_free = quorum.empty() && rivals.empty();
  if (is_free || (has_flag && launch.may_split_cluster && !quorum.empty())) {
    // Beside a quorum, even an earlier predecessor would make the two clusters rivals.
    const auto next = is_free ? heritage.bequeathed(identity.cluster) : base::Heritage();
    return write_heritage(disk, directory, next).transform([] { return true; });
  }
  const std::string members = config::join(quorum.empty() ? rivals : quorum);
  const std::string obstacle =
      quorum.empty() ? "has been recovered or restored already" : "has a quorum";
  if (has_flag) {
    return Error(Errc::invalid_option,
                 "--force-new-cluster would split the cluster, which " + obstacle +
                     " with the members at " + members +
                     ". Start without the option. To give those members up, stop them first");
  }
  launch.log_sink->log(LogLevel::warn,
                       "recovery_dropped",
                       "the cluster " + obstacle +
                           ", so this member is not recovered. To give those members up, stop "
                           "them, and order the recovery again",
                       {{"members", members}});
  return disk.remove_file(directory + kRecoveryPlan).transform([] { return false; });
}

// NOLINTNEXTLINE(readability-function-size): the parts of one start
Result<void> force_new_cluster(storage::Disk& disk,
                               LogStorage& log_store,
                               Identity& identity,
                               bool has_sessions,
                               const LaunchOptions& launch,
                               StartPort& port) {
  const config::MemberOptions& options = launch.member;
  LogSink& log = *launch.log_sink;
  const Member self{.id = identity.member,
                    .peer_urls = config::texts(options.initial_advertise_peer_urls)};
  const auto plan = driver::plan_to_survive(
      log_store, {}, self, {.has_sessions = has_sessions, .unix_seconds = port.unix_seconds()});
  if (!plan) return in_context("--force-new-cluster", plan.error());
  // The new ID keeps the other members out if they come back, also those that an older copy of the
  // log does not know. It is written first, because a crash may interrupt what follows.
  identity.cluster = ClusterId{port.draw()};
  if (auto saved = write_identity(disk, options.data_dir + "/member/identity", identity); !saved)
    return in_context("--data-dir " + options.data_dir, saved.error());
  if (auto written = *plan ? log_store.write({&**plan, 1}) : Result<void>(); !written)
    return written;
  if (const std::string path = options.data_dir + kRecoveryPlan; disk.exists(path))
    static_cast<void>(disk.remove_file(path));
  log.log(LogLevel::warn,
          "new_cluster_forced",
          "this member is now the only member of a new cluster; remove --force-new-cluster, "
          "and add the other members again with empty data directories",
          {{"cluster", to_string(identity.cluster)}});
  return {};
}

}  // namespace raftkit::assembly
