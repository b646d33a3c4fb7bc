#include "ctl/arguments.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include "raftkit/detail/text.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/version.hpp"

#include "base/command_line.hpp"
#include "config/go_values.hpp"

namespace raftkit::ctl {

namespace {

using control::Verb;

std::string help_text() {
  constexpr std::array headings = {"Commands that show the whole cluster:",
                                   "Commands for a group, which any member forwards:",
                                   "Commands for the member or host that you ask:",
                                   "Commands for a cluster that places its groups:"};
  std::string text = R"(usage: raftkit-ctl [--data-dir DIR] [OPTION...] [COMMAND [ARGUMENT...]]

Shows and operates the cluster of a running raftkit program. Run it on a member's machine, as the
member's user or as root. The default command is status.

  -d, --data-dir DIR  The member's --data-dir. Default: $RAFTKIT_DATA_DIR, $ETCD_DATA_DIR, or
                      default.etcd.
  -g, --group ID      The group to act on: a decimal ID, or "hosts" for the list of hosts.
  -w, --watch         Repeat a command that shows the cluster, once a second.
  -y, --yes           Do not ask before a command that can lose data. Safety checks still apply.
  --discard-data      Let erase or restore give up a quorum, or the newest data.
  --stale             Let backup save what this member has, although it reaches no quorum. The
                      backup of a whole cluster still needs a quorum in every group.
  --torn              Let backup save each group of a cluster at its own instant. The backup may
                      then have a command without its cause in another group.
  --json              Print one line of JSON.
  --timeout TIME      Give up after this time, such as 90 or 5m; 0 means never. A change may still
                      take effect. Default: 30s for showing the cluster, and otherwise never.
  --help, --version
)";
  std::optional<Verb::Scope> scope;
  for (const Verb& verb : control::kVerbs) {
    if (scope != verb.scope)
      text.append("\n").append(headings.at(static_cast<std::size_t>(verb.scope))).append("\n");
    scope = verb.scope;
    text += format_text("  {:33}{}\n", format_text("{} {}", verb.name, verb.arguments), verb.help);
  }
  return text + R"(
MEMBER, SOURCE and HOST are a name, an ID or a peer URL. Name a host that has no replica yet as
ID=PEER-URL, unless the cluster places its groups. The tool itself opens PATH.

Exit status: 0 success, 1 the command has failed or was not confirmed, 2 wrong usage, 3 status or
compare has found a problem, or may-stop says no, 4 the member cannot be reached or has not
answered in time.
)";
}

bool set_timeout(Arguments& given, const std::string& value) {
  const auto time = config::parse_duration(value);
  given.timeout_seconds = parse_number<std::uint64_t>(value);
  if (time && time->count() >= 0)
    given.timeout_seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
  return given.timeout_seconds.has_value();
}

Result<Arguments> complete(Arguments given) {
  std::vector<std::string>& words = given.request.words;
  if (words.empty()) words = {"status"};
  const auto verb = control::verb_of(given.request);
  if (!verb) return verb.error();
  if (verb->name == "remove-group" && !given.request.group)
    return Error(Errc::invalid_argument, "remove-group needs --group");
  const bool is_brief = verb->scope == Verb::Scope::view && verb->name != "wait";
  if (given.watches && !is_brief)
    return Error(Errc::invalid_argument, "--watch cannot repeat " + words.front());
  if (is_brief && !given.timeout_seconds) given.timeout_seconds = 30;
  if (!verb->arguments.starts_with("PATH")) return given;
  std::error_code failed;
  std::string& path = words.at(1);
  path = std::filesystem::absolute(path, failed);
  if (failed) return Error(Errc::invalid_argument, "PATH: " + failed.message());
  path.resize(std::max<std::size_t>(path.find_last_not_of('/') + 1, 1));
  if (std::filesystem::is_other(path, failed))
    return Error(Errc::invalid_argument,
                 path + " is a pipe or a device: name a file or a directory");
  given.request.opens_files = true;
  return given;
}

}  // namespace

Result<Arguments> parse_arguments(const std::vector<std::string>& words) {
  Arguments given;
  control::Request& request = given.request;
  bool has_two_groups = false;
  bool shows_help = false;
  bool shows_version = false;
  const auto set_group = [&](const std::string& value) {
    const auto id = value == "hosts" ? kHostListGroup.value : parse_number<std::uint64_t>(value);
    has_two_groups = has_two_groups || (request.group && request.group->value != id);
    request.group = GroupId{id.value_or(0)};
    return id.has_value();
  };
  const auto line = base::parse_command_line(
      words,
      {base::text_option("data-dir", "a directory", given.data_directory, 'd'),
       {"group", "a decimal ID or \"hosts\"", set_group, 'g'},
       {"timeout",
        "a number of seconds, or a time such as 5m",
        std::bind_front(set_timeout, std::ref(given))},
       base::flag_option("watch", given.watches, 'w'),
       base::flag_option("yes", request.is_confirmed, 'y'),
       base::flag_option("json", request.is_json),
       base::flag_option("stale", request.may_be_stale),
       base::flag_option("torn", request.may_be_torn),
       base::flag_option("discard-data", request.discards_data),
       base::flag_option("help", shows_help, 'h'),
       base::flag_option("version", shows_version)});
  if (!line) return line.error();
  request.words = line->operands;
  const std::string verb = request.words.empty() ? "" : request.words.front();
  // The last --group counts, but a removal cannot be undone.
  if (has_two_groups && verb == "remove-group")
    return Error(Errc::invalid_argument, "remove-group takes one --group; run it for each group");
  if (shows_version || verb == "version")
    given.output = format_text("raftkit-ctl {}.{}.{}\n",
                               RAFTKIT_VERSION_MAJOR,
                               RAFTKIT_VERSION_MINOR,
                               RAFTKIT_VERSION_PATCH);
  if (shows_help || verb == "help") given.output = help_text();
  return given.output.empty() ? complete(given) : given;
}

}  // namespace raftkit::ctl
