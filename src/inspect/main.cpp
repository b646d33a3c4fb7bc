// The program raftkit-inspect.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "base/command_line.hpp"
#include "inspect/inspection.hpp"
#include "inspect/print.hpp"
#include "placement/cluster_backup.hpp"

namespace {

using namespace raftkit;  // NOLINT(google-build-using-namespace): this is a program

constexpr std::string_view kUsage =
    R"(usage: raftkit-inspect [--wal-dir DIR] [--group ID] [--verify] [--records]
                       [--entries FIRST[-LAST]] [--json] DIRECTORY
       raftkit-inspect [--wal-dir DIR] --repair-tail DIRECTORY
       raftkit-inspect [--json] BACKUP

Shows the contents of a stopped member's data directory and checks it for damage. The report covers
the log (segments, term, vote and entries) and the snapshots. Only --repair-tail writes to disk.
For a host of many groups, the report is a summary, and the checks cover all groups.

  DIRECTORY        The member's --data-dir, a copy of it, or just a log or snapshot directory.
  BACKUP           A backup file of a raftkit program, or the directory with the backup of a
                   cluster. It is verified in full. This program does not read etcd's snapshots.
  --wal-dir DIR    The member's --wal-dir, if it runs with that option.
  --group ID       Show this group of a host in detail. The ID is decimal.
  --verify         Also read and verify the content of snapshots. The log is always verified in
                   full. The state machine's own files are never checked.
  --records        List the records of the write-ahead log in the order they were written.
  --entries F[-L]  List the entries from index F to L, with the first bytes of each payload.
                   For a host, this option needs --group.
  --json           Print one JSON object instead of text.
  --repair-tail    Overwrite a torn write at the end of the write-ahead log, as the member does
                   when it starts. Damage to data that was already durable is left untouched.
  --help           Print this help.
  --version        Print the version.

Exit status: 0 if no damage was found, 1 if the directory is damaged or the file is not an intact
backup, 2 if the command line is invalid or the directory or file cannot be inspected.
)";

struct Arguments {
  inspect::InspectOptions inspect;
  bool json = false;
  bool repairs_tail = false;
};

[[noreturn]] void refuse(const std::string& why) {
  std::cerr << "raftkit-inspect: " << why << "\nSee 'raftkit-inspect --help'.\n";
  std::exit(2);  // NOLINT(concurrency-mt-unsafe): before any thread
}

Arguments parse(const std::vector<std::string>& words) {
  Arguments arguments;
  inspect::InspectOptions& inspect = arguments.inspect;
  const auto set_entries = [&inspect](const std::string& value) {
    const auto [from, to] = config::cut(value, '-');
    const auto first = parse_number<std::uint64_t>(from);
    const auto last = from == value ? first : parse_number<std::uint64_t>(to);
    inspect.entries = {Index{first.value_or(0)}, Index{last.value_or(0)}};
    return first && first <= last;
  };
  const auto set_group = [&inspect](const std::string& value) {
    const auto id = parse_number<std::uint64_t>(value);
    inspect.group = GroupId{id.value_or(0)};
    return id.has_value();
  };
  const auto set_wal_dir = [&inspect](const std::string& value) {
    inspect.wal_dir = value;  // It may be empty, as for the member.
    return true;
  };
  bool shows_help = false;
  bool shows_version = false;
  const auto line = base::parse_command_line(
      words,
      {{"entries", "an index, or a rising range such as 120-130", set_entries},
       {"group", "a decimal ID", set_group},
       {"wal-dir", "a directory", set_wal_dir},
       base::flag_option("verify", inspect.is_thorough),
       base::flag_option("records", inspect.lists_records),
       base::flag_option("json", arguments.json),
       base::flag_option("repair-tail", arguments.repairs_tail),
       base::flag_option("help", shows_help, 'h'),
       base::flag_option("version", shows_version)});
  if (!line) refuse(line.error().message());
  if (shows_help || shows_version) {
    std::cout << (shows_help ? kUsage : "raftkit-inspect Version: " RAFTKIT_VERSION "\n");
    std::exit(0);  // NOLINT(concurrency-mt-unsafe): before any thread
  }
  if (line->operands.size() != 1) refuse("give exactly one directory or backup file");
  std::string& directory = inspect.directory = line->operands.front();
  while (directory.size() > 1 && directory.back() == '/')
    directory.pop_back();
  if (arguments.repairs_tail &&
      (inspect.is_thorough || inspect.lists_records || inspect.entries || arguments.json))
    refuse("--repair-tail cannot be combined with --verify, --records, --entries or --json");
  if (arguments.repairs_tail && inspect.group)
    refuse("--repair-tail cannot be combined with --group, because all groups share the log");
  return arguments;
}

/// A line on a terminal, once in a while.
class ProgressLine {
 public:
  ~ProgressLine() { clear(); }
  ProgressLine() = default;
  ProgressLine(const ProgressLine&) = delete;
  ProgressLine& operator=(const ProgressLine&) = delete;

  void show(std::string_view what, std::uint64_t done, std::uint64_t total) {
    const auto now = std::chrono::steady_clock::now();
    if (now - last_ < std::chrono::milliseconds(500)) return;
    last_ = now;
    is_shown_ = true;
    const std::uint64_t percent =
        total == 0 ? 100 : std::min<std::uint64_t>(100, done * 100 / total);
    std::cerr << "\r\x1b[K" << what << ": " << percent << " %" << std::flush;
  }

  void clear() {
    if (std::exchange(is_shown_, false)) std::cerr << "\r\x1b[K" << std::flush;
  }

 private:
  std::chrono::steady_clock::time_point last_ = std::chrono::steady_clock::now();
  bool is_shown_ = false;
};

int fail(const Error& error) {
  std::cerr << "raftkit-inspect: " << error.message() << '\n';
  return error == Errc::corrupt_data ? 1 : 2;
}

constexpr std::string_view kReplace =
    "Start the member: it repairs most damage with the help of the others. If it refuses to start, "
    "keep this directory, remove this member from the cluster, and add it again as a new one with "
    "an empty data directory.\n";

constexpr std::string_view kReplaceReplicas =
    "Start the host: it repairs most damage with the help of the others. If that fails and the "
    "damage is in the files of a group, replace this host's replica "
    "of that group. If it is in the log, replace the whole host.\n";

int repair(const inspect::InspectOptions& options) {
  const auto repaired = inspect::repair_tail(storage::posix_disk(), options);
  if (!repaired) {
    const int status = fail(repaired.error());
    if (status == 1) std::cerr << kReplace;
    return status;
  }
  if (*repaired == 0) {
    std::cout << "nothing to repair: the log does not end in a torn write\n";
  } else {
    std::cout << "repaired: " << *repaired
              << " bytes of a torn write, which were not known to be durable, were overwritten\n";
  }
  return 0;
}

bool is_written() {
  if (std::cout.flush()) return true;
  std::cerr << "raftkit-inspect: the report could not be written\n";
  return false;
}

int describe_backup(const Arguments& arguments, ProgressLine& line) {
  const inspect::InspectOptions& options = arguments.inspect;
  const std::string& file = options.directory;
  if (arguments.repairs_tail || options.lists_records || options.entries ||
      !options.wal_dir.empty())
    refuse(file + " is a file: --repair-tail, --records, --entries and --wal-dir need a directory");
  if (options.group) refuse(file + " is a file: --group needs a directory");
  const auto show = [&](const BackupProgress& progress) {
    if (options.progress)
      options.progress(file, progress.done_bytes, progress.total_bytes.value_or(0));
  };
  const auto backup = verify_backup(file, {.progress = show});
  line.clear();
  if (!backup) return fail(backup.error());
  if (arguments.json) {
    inspect::print_json(std::cout, file, *backup);
  } else {
    inspect::print_text(std::cout, file, *backup);
  }
  std::cout << '\n';
  return is_written() ? 0 : 2;
}

/// A backup that has lost its manifest must not pass as an empty data directory.
bool is_cluster_backup(const std::string& directory) {
  const auto names = storage::posix_disk().list(directory);
  const auto has = [&names](const auto& is_wanted) {
    return std::ranges::any_of(*names, is_wanted);
  };
  return names &&
         !has([](const std::string& name) { return name == "member" || name == "CURRENT"; }) &&
         has([](const std::string& name) {
           return name == "MANIFEST" || (name.starts_with("group-") && name.ends_with(".backup"));
         });
}

int verify_cluster_backup(const Arguments& arguments, ProgressLine& line) {
  const inspect::InspectOptions& options = arguments.inspect;
  if (arguments.repairs_tail || options.lists_records || options.entries || options.group)
    refuse(options.directory + " is the backup of a cluster, which takes only --json");
  storage::Disk& disk = storage::posix_disk();
  const auto read = placement::Manifest::read(disk, options.directory + placement::kManifestName);
  if (!read && read.error() == Errc::not_supported) return fail(read.error());
  const placement::Manifest manifest = read ? *read : placement::Manifest();
  std::vector<std::string> damages;
  if (!read) damages.push_back(read.error().message());
  if (const auto hosts = placement::read_saved_hosts(disk, options.directory); !hosts)
    damages.push_back(hosts.error().message());
  std::uint64_t done = 0;
  for (const auto& [group, hash] : manifest.hashes) {
    if (options.progress) options.progress(options.directory, done++, manifest.hashes.size());
    if (const auto sound = manifest.verify(disk, options.directory, group); !sound)
      damages.push_back(sound.error().message());
  }
  line.clear();
  if (arguments.json) {
    inspect::print_json(std::cout, manifest, damages);
    std::cout << '\n';
  } else {
    std::cout << "the backup of a cluster with " << manifest.hashes.size() << " groups\n";
    if (manifest.taken) std::cout << inspect::text_of(*manifest.taken) << '\n';
    for (const std::string& each : damages)
      std::cout << "damaged: " << each << '\n';
    if (damages.empty()) std::cout << "no damage found\n";
  }
  if (!is_written()) return 2;
  return damages.empty() ? 0 : 1;
}

}  // namespace

int main(int argc, char** argv) {
  Arguments arguments = parse({argv + std::min(argc, 1), argv + argc});
  ProgressLine line;
  if (isatty(STDERR_FILENO) != 0)
    arguments.inspect.progress = [&](std::string_view what,
                                     std::uint64_t done,
                                     std::uint64_t total) { line.show(what, done, total); };
  if (std::error_code unknown;
      std::filesystem::is_regular_file(arguments.inspect.directory, unknown))
    return describe_backup(arguments, line);
  if (is_cluster_backup(arguments.inspect.directory)) return verify_cluster_backup(arguments, line);
  if (arguments.repairs_tail) return repair(arguments.inspect);
  const auto report = inspect::inspect(storage::posix_disk(), arguments.inspect);
  line.clear();
  if (!report) return fail(report.error());
  if (arguments.json) {
    print_json(std::cout, *report);
    std::cout << '\n';
  } else {
    print_text(std::cout, *report);
    if (report->damages.empty()) {
      const bool has_state = report->state || (report->host && report->host->state_directories > 0);
      std::cout << "no damage found" << (has_state ? " in log and snapshots" : "")
                << (report->torn_bytes() > 0
                        ? "; the member overwrites the torn write at its next start"
                        : "")
                << '\n';
    } else {
      std::cout << (report->host ? kReplaceReplicas : kReplace);
    }
  }
  if (!is_written()) return 2;
  return report->damages.empty() ? 0 : 1;
}
