#include "commands/snapshot_command.hpp"

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>

#include "raftkit/config.hpp"
#include "raftkit/logging.hpp"

#include "migration/restore.hpp"
#include "migration/salvage.hpp"
#include "migration/save.hpp"
#include "process/descriptor_limited_disk.hpp"
#include "process/descriptors.hpp"
#include "process/protobuf_log.hpp"

namespace kvstore {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;
namespace config = raftkit::config;

namespace {

constexpr const char* kRestoreUsage = R"(
  kvstore snapshot restore FILE [flags]
    Create the data directory of one member of a new cluster from a snapshot
    file of kvstore or etcd. Restore the same file for every member.
)";
constexpr const char* kSaveUsage = R"(
  kvstore snapshot save FILE --data-dir DIR [flags]
    Write a snapshot file from the data directory of a stopped member. For a
    running member, use 'etcdctl snapshot save'.
)";

/// What a subcommand works with.
struct CommandContext {
  std::string file;
  raftkit::storage::Disk* disk = nullptr;
  std::shared_ptr<raftkit::LogSink> log;
};
/// Returns the line to print after success.
using CommandAction = std::function<Result<std::string>(const CommandContext&)>;

int end_with(int status, const std::string& text) {
  (void)std::fputs(text.c_str(), status == 0 ? stdout : stderr);
  return status;
}

// Process 1 of a container ignores a signal for which it has no handler.
extern "C" void end_snapshot_command(int signal) {
  std::_Exit(128 + signal);
}

config::OptionTable command_table(const std::string& name) {
  return config::OptionTable(
      {.name = "kvstore snapshot " + name,
       .version_text = std::string("kvstore Version: ") + RAFTKIT_VERSION + "\n"});
}

/// As with etcdutl, the file may stand before, between or after the flags.
struct CommandWords {
  std::vector<std::string> flags;
  std::vector<std::string> files;
};

CommandWords sort_words(const config::OptionTable& table, std::span<const std::string> arguments) {
  CommandWords words;
  bool is_value = false;
  for (const std::string& word : arguments) {
    const bool is_flag = !is_value && word.starts_with('-');
    (is_flag || is_value ? words.flags : words.files).push_back(word);
    const auto* const row =
        is_flag ? table.find(word.substr(word.starts_with("--") ? 2 : 1)) : nullptr;
    is_value = row != nullptr && row->value->file_type() != config::FileType::boolean;
  }
  return words;
}

int run_action(const std::string& name, const std::string& file, const CommandAction& action) {
  (void)std::signal(SIGTERM, end_snapshot_command);
  (void)std::signal(SIGINT, end_snapshot_command);
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGXFSZ, SIG_IGN);
  const auto log = raftkit::logging::make_log_sink({});
  if (!log) return end_with(1, name + ": " + log.error().message() + "\n");
  const ProtobufLog protobuf_log(*log);
  DescriptorBudget descriptors(raise_descriptor_limit());
  const auto disk = make_descriptor_limited_disk(raftkit::storage::posix_disk(), descriptors);
  const auto outcome = action({file, disk.get(), *log});
  if (outcome) return end_with(0, *outcome + "\n");
  const bool is_full = outcome.error() == Errc::out_of_space;
  return end_with(1,
                  name + ": " + outcome.error().message() +
                      (is_full ? ". Free disk space, and repeat the command\n" : "\n"));
}

/// Like etcdutl, the subcommands do not read the server's environment variables.
int parse_and_run(const config::OptionTable& table,
                  const char* usage,
                  std::span<const std::string> arguments,
                  const CommandAction& action) {
  const std::string& name = table.program().name;
  const auto refuse = [&](int status, const std::string& reason) {
    return end_with(status, name + ": " + reason + ". See '" + name + " --help'.\n");
  };
  const CommandWords words = sort_words(table, arguments);
  const auto outcome = config::parse(table, words.flags, {});
  if (const auto* stop = std::get_if<config::Stop>(&outcome)) {
    if (stop->exit_status != 0) return refuse(stop->exit_status, stop->reason);
    const bool is_help = !stop->standard_error.empty();
    return end_with(0, (is_help ? std::string("Usage:\n") + usage : "") + stop->standard_output);
  }
  if (words.files.size() > 1)
    return refuse(2, "give one snapshot file, not " + words.files[0] + " and " + words.files[1]);
  if (words.files.empty() || words.files[0].empty())
    return refuse(2, "the name of the snapshot file is missing");
  return run_action(name, words.files[0], action);
}

struct RestoreFlags {
  config::MemberOptions member;
  bool skip_hash_check = false;
  std::int64_t bump_revision = 1'000'000'000;  // over a week at 1,500 writes per second
  bool mark_compacted = true;
};

void add_restored_member(config::OptionTable& table, config::MemberOptions& member) {
  const auto add = [&](const char* name, const char* help, auto value) {
    table.add({.name = name, .group = "Member", .help = help}, std::move(value));
  };
  add("name", "Name of this member in --initial-cluster.", config::bind_plain(member.name));
  table.add({.name = "data-dir",
             .group = "Member",
             .help = "Data directory to create. It must be empty or not exist.",
             .default_text = "${name}.etcd"},
            config::bind_plain(member.data_dir));
  add("wal-dir",
      "Separate directory for the Raft log. Start the member with the same value.",
      config::bind_plain(member.wal_dir));
  add("initial-advertise-peer-urls",
      "Comma-separated URLs at which the other members reach this member.",
      config::bind(member.initial_advertise_peer_urls));
  add("initial-cluster",
      "All members of the new cluster, as comma-separated name=URL pairs.",
      config::bind_plain(member.initial_cluster));
  add("initial-cluster-token",
      "Text from which the member IDs are derived, together with the peer URLs.",
      config::bind_plain(member.initial_cluster_token));
}

void add_restored_data(config::OptionTable& table, RestoreFlags& flags) {
  table.add({.name = "skip-hash-check",
             .group = "Data",
             .help = "Accept a file whose SHA-256 is missing or wrong, such as a copy of etcd's "
                     "member/snap/db."},
            config::bind(flags.skip_hash_check));
  table.add({.name = "bump-revision",
             .group = "Data",
             .help = "Number to add to the revision, so that clients do not see a revision twice. "
                     "Use the same value for all members. 0 keeps the revisions and the history."},
            config::bind(flags.bump_revision, {.minimum = 0, .maximum = {}}));
  table.add({.name = "mark-compacted",
             .group = "Data",
             .help = "Compact the history up to the new revision, so that watchers of older "
                     "revisions start again. It has no effect with --bump-revision=0."},
            config::bind(flags.mark_compacted));
}

Result<void> check_restore_flags(RestoreFlags& flags) {
  if (flags.bump_revision > 0 && !flags.mark_compacted) {
    return Error(Errc::invalid_option,
                 "--bump-revision=" + std::to_string(flags.bump_revision) +
                     " requires --mark-compacted: to keep the history, give --bump-revision=0");
  }
  (void)config::complete(flags.member);  // the last line of the output names the data directory
  return config::validate(flags.member);
}

int run_restore(std::span<const std::string> arguments) {
  RestoreFlags flags;
  config::OptionTable table = command_table("restore");
  const config::GuardedOptions guarded(table);
  add_restored_member(table, flags.member);
  add_restored_data(table, flags);
  table.add_check([&](config::Run&) { return check_restore_flags(flags); });
  const auto restore = [&](const CommandContext& context) -> Result<std::string> {
    backup::ImportOptions import;
    import.path = context.file;
    if (flags.skip_hash_check) import.hash_check = backup::ImportOptions::HashCheck::skipped;
    import.bump_revision = flags.bump_revision;
    import.disk = context.disk;
    import.log = context.log;
    const auto summary = migration::restore_snapshot(flags.member, import);
    if (!summary) return summary.error();
    return "Restored " + context.file + " into " + flags.member.data_dir + ": revision " +
           std::to_string(summary->revision) + ", keys " + std::to_string(summary->keys) +
           ", leases " + std::to_string(summary->leases) + ", users " +
           std::to_string(summary->users);
  };
  return parse_and_run(table, kRestoreUsage, arguments, restore);
}

int run_save(std::span<const std::string> arguments) {
  migration::SaveOptions options;
  config::OptionTable table = command_table("save");
  const config::GuardedOptions guarded(table);
  table.add({.name = "data-dir",
             .group = "Member",
             .help = "Data directory of the stopped member. It is not modified. Required."},
            config::bind_plain(options.data_dir));
  table.add(
      {.name = "wal-dir", .group = "Member", .help = "The member's --wal-dir, if it has one."},
      config::bind_plain(options.wal_dir));
  bool salvages = false;
  table.add({.name = "salvage",
             .group = "Data",
             .help = "If the member's files are damaged, export the intact keys, leases, users and "
                     "roles without the history, and list what is lost."},
            config::bind(salvages));
  table.add({.name = "peer-dirs",
             .group = "Data",
             .help = "Data directories of other stopped members, separated by commas. --salvage "
                     "takes damaged keys and values from them."},
            config::bind_plain(options.peer_dirs));
  table.add_check([&](config::Run&) -> Result<void> {
    if (!salvages && !options.peer_dirs.empty())
      return Error(Errc::invalid_option, "--peer-dirs needs --salvage");
    if (!options.data_dir.empty()) return {};
    return Error(Errc::invalid_option,
                 "--data-dir is required: set it to the data directory of a stopped member");
  });
  const auto save = [&](const CommandContext& context) -> Result<std::string> {
    options.path = context.file;
    options.disk = context.disk;
    options.log = context.log;
    migration::Salvage salvage(*context.disk, *context.log);
    migration::SaveOptions chosen = options;
    if (salvages) chosen.salvage = &salvage;
    const auto revision = migration::save_snapshot(chosen);
    if (!revision && (salvages || revision.error() != Errc::corrupt_data)) return revision.error();
    if (!revision)
      return Error(Errc::corrupt_data,
                   revision.error().message() +
                       ". If no other member has the data, export what is intact with --salvage");
    return "Snapshot saved at " + context.file + ": revision " + std::to_string(*revision) +
           (salvage.loss_count() == 0
                ? ""
                : ". It is incomplete: the lines with salvage_lost say what it lacks");
  };
  return parse_and_run(table, kSaveUsage, arguments, save);
}

}  // namespace

std::string snapshot_commands_help() {
  return std::string("\nCommands (each has its own --help):\n") + kRestoreUsage + kSaveUsage;
}

int run_snapshot_command(std::span<const std::string> arguments) {
  const std::string name = arguments.empty() ? "" : arguments.front();
  if (name == "restore") return run_restore(arguments.subspan(1));
  if (name == "save") return run_save(arguments.subspan(1));
  if (is_help_flag(name)) return end_with(0, snapshot_commands_help());
  std::string reason = name.empty() ? "the command is missing" : "'" + name + "' is not a command";
  if (name == "status") reason += " of kvstore: use 'etcdctl snapshot status'";
  return end_with(2, "kvstore snapshot: " + reason + "\n" + snapshot_commands_help());
}

bool is_help_flag(const std::string& word) {
  const std::string flag = word.substr(0, word.find('='));
  return flag == "-h" || flag == "--h" || flag == "-help" || flag == "--help";
}

}  // namespace kvstore
