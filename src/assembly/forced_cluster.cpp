#include "assembly/forced_cluster.hpp"

#include "assembly/data_directory.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

constexpr const char* kRecoveryPlan = "/member/recover";

}  // namespace

Result<void> plan_recovery(storage::Disk& disk, const std::string& data_directory, Index last) {
  const std::string text = std::to_string(last.value);
  return storage::write_file_atomically(
      disk, data_directory + kRecoveryPlan, std::as_bytes(std::span(text)));
}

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

Result<void> force_new_cluster(storage::Disk& disk,
                               LogStorage& log_store,
                               Identity& identity,
                               const config::MemberOptions& options,
                               LogSink& log) {
  const Member self{.id = identity.member,
                    .peer_urls = config::texts(options.initial_advertise_peer_urls)};
  const auto plan = driver::plan_to_survive(log_store, {}, self);
  if (!plan) return in_context("--force-new-cluster", plan.error());
  // The new ID keeps the other members out if they come back, also those that an older copy of the
  // log does not know. It is written first, because a crash may interrupt what follows.
  identity.cluster = draw_cluster_id();
  if (auto saved = write_identity(disk, options.data_dir + "/member/identity", identity); !saved)
    return in_context("--data-dir " + options.data_dir, saved.error());
  if (auto written = *plan ? log_store.write({&**plan, 1}) : Result<void>(); !written)
    return written;
  if (const std::string path = options.data_dir + kRecoveryPlan; disk.exists(path))
    static_cast<void>(disk.remove_file(path));
  log.log(
      LogLevel::warn,
      "new_cluster_forced",
      "this member is now the only member of a new cluster; start it without --force-new-cluster "
      "the next time, and never start the other members with their old data",
      {{"cluster", to_string(identity.cluster)}});
  return {};
}

}  // namespace raftkit::assembly
