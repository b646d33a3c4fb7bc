#include "ctl/arguments.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

#include "raftkit/detail/text.hpp"
#include "raftkit/host_types.hpp"
#include "raftkit/version.hpp"

#include "base/text/text.hpp"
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
    std::string line = std::string("  ").append(verb.name).append(" ").append(verb.arguments);
    line.resize(35, ' ');
    text.append(line).append(verb.help).append("\n");
  }
  return text + R"(
MEMBER, SOURCE and HOST are a name, an ID or a peer URL. Name a host that has no replica yet as
ID=PEER-URL, unless the cluster places its groups. The tool itself opens PATH.

Exit status: 0 success, 1 the command has failed or was not confirmed, 2 wrong usage, 3 status or
compare has found a problem, or may-stop says no, 4 the member cannot be reached or has not
answered in time.
)";
}

bool* flag_of(Arguments& given, std::string_view option) {
  if (option == "-w" || option == "--watch") return &given.watches;
  if (option == "-y" || option == "--yes") return &given.request.is_confirmed;
  if (option == "--json") return &given.request.is_json;
  if (option == "--stale") return &given.request.may_be_stale;
  if (option == "--torn") return &given.request.may_be_torn;
  return option == "--discard-data" ? &given.request.discards_data : nullptr;
}

Result<void> set_value(Arguments& given, std::string_view option, const std::string& value) {
  const auto wrong = [&](const char* wanted) {
    return Error(Errc::invalid_argument,
                 std::string(option) + " takes " + wanted + ", and not " + config::quoted(value));
  };
  if (option == "-d" || option == "--data-dir") {
    if (value.empty()) return wrong("a directory");
    given.data_directory = value;
  } else if (option == "-g" || option == "--group") {
    const auto id = value == "hosts" ? kHostListGroup.value : parse_number<std::uint64_t>(value);
    if (!id) return wrong("a decimal ID or \"hosts\"");
    given.request.group = GroupId{*id};
  } else if (option == "--timeout") {
    const auto time = config::parse_duration(value);
    given.timeout_seconds = parse_number<std::uint64_t>(value);
    if (time && time->count() >= 0)
      given.timeout_seconds = std::chrono::ceil<std::chrono::seconds>(*time).count();
    if (!given.timeout_seconds) return wrong("a number of seconds, or a time such as 5m");
  } else if (bool* const flag = flag_of(given, option)) {
    const auto is_set = config::parse_boolean(value);
    if (!is_set) return wrong("true or false");
    *flag = *is_set;
  } else {
    return Error(Errc::invalid_argument, "there is no option " + config::quoted(option));
  }
  return {};
}

/// Returns false for an option that needs a value, or is unknown.
bool take_word(Arguments& given, const std::string& word) {
  const bool is_first = given.request.words.empty();
  if (word == "-h" || word == "--help" || (is_first && word == "help")) {
    given.output = help_text();
  } else if (word == "--version" || (is_first && word == "version")) {
    given.output = "raftkit-ctl " + std::to_string(RAFTKIT_VERSION_MAJOR) + "." +
                   std::to_string(RAFTKIT_VERSION_MINOR) + "." +
                   std::to_string(RAFTKIT_VERSION_PATCH) + "\n";
  } else if (bool* const flag = flag_of(given, word)) {
    *flag = true;
  } else if (word.starts_with('-')) {
    return false;
  } else {
    given.request.words.push_back(word);
  }
  return true;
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
  bool has_two_groups = false;
  for (auto word = words.begin(); word != words.end(); ++word) {
    if (*word == "--") {
      given.request.words.insert(given.request.words.end(), std::next(word), words.end());
      break;
    }
    if (take_word(given, *word)) continue;
    auto [option, value] = config::cut(*word, '=');
    if (option == *word && std::next(word) != words.end()) value = *++word;
    const auto earlier = given.request.group;
    if (auto set = set_value(given, option, std::string(value)); !set)
      return std::move(set).error();
    has_two_groups = has_two_groups || (earlier && earlier != given.request.group);
  }
  // The last --group counts, but a removal cannot be undone.
  if (has_two_groups && !given.request.words.empty() &&
      given.request.words.front() == "remove-group")
    return Error(Errc::invalid_argument, "remove-group takes one --group; run it for each group");
  return given.output.empty() ? complete(given) : given;
}

}  // namespace raftkit::ctl
