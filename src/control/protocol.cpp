#include "control/protocol.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "base/text/text.hpp"

namespace raftkit::control {

namespace {

constexpr std::size_t kSizeBytes = 4;

using Scope = Verb::Scope;

constexpr auto kVerbs = std::to_array<Verb>({
    {Scope::view, "status", "", "Say whether all is well, and list members or hosts."},
    {Scope::view, "wait", "", "Wait until all is well and nothing moves."},
    {Scope::view, "groups", "", "List the groups with their leaders and lag."},
    {Scope::view, "members", "", "List the members of a group."},
    {Scope::view, "events", "", "List the latest log lines of all members."},
    {Scope::group, "add-learner", "PEER-URL|HOST", "Add a member that does not vote yet."},
    {Scope::group, "add-witness", "PEER-URL|HOST", "Add a voter that stores no data."},
    {Scope::group, "promote", "MEMBER", "Make a voter of a learner that has caught up."},
    {Scope::group, "remove", "MEMBER", "Remove a member for good."},
    {Scope::group, "move-leader", "[MEMBER]", "Hand the leadership over."},
    {Scope::group, "add-replica", "HOST", "Add a voter on a host."},
    {Scope::group, "move-replica", "HOST HOST", "Move a voter from one host to another."},
    {Scope::group, "compare", "", "Compare the digests of all replicas."},
    {Scope::member, "snapshot", "", "Take a snapshot, and shorten the log."},
    {Scope::member, "backup", "PATH", "Save a group to a file, or all to a directory."},
    {Scope::member, "repair", "[MEMBER]", "Replace a suspended or disputed state."},
    {Scope::member, "recover", "", "Go on alone after the loss of the quorum."},
    {Scope::member, "hold-level", "LEVEL", "Keep the level from rising, until the next start."},
    {Scope::member, "release-level", "", "Let the level rise again."},
    {Scope::member, "restart", "", "Start a host's replica that has failed."},
    {Scope::member, "erase", "", "Delete a host's replica."},
    {Scope::member,
     "restore",
     "PATH GENERATION HOST...",
     "Found a group on these hosts from a backup."},
    {Scope::member, "drain", "HOST HOST...", "Move this host's groups off the first host named."},
    {Scope::placement, "retire", "HOST", "Empty a host, and wait until it may be stopped."},
    {Scope::placement, "unretire", "HOST", "Give a retired host replicas again."},
    {Scope::placement, "pause", "", "Begin no further moves."},
    {Scope::placement, "resume", "", "End a pause."},
    {Scope::placement, "add-group", "", "Add the group that --group names."},
});

}  // namespace

std::string frame_of(const Bytes& record) {
  std::string frame;
  for (std::size_t place = 0; place < kSizeBytes; ++place)
    frame += static_cast<char>(record.size() >> (8 * place));
  return frame.append(record.view());
}

Result<std::optional<Bytes>> take_frame(std::string& buffer, std::size_t max_bytes) {
  if (buffer.size() < kSizeBytes) return std::optional<Bytes>();
  std::size_t size = 0;
  for (std::size_t place = 0; place < kSizeBytes; ++place)
    size |= std::size_t{static_cast<unsigned char>(buffer[place])} << (8 * place);
  if (size > max_bytes)
    return Error(Errc::message_too_large,
                 "the message has more than " + std::to_string(max_bytes) + " bytes");
  if (buffer.size() < kSizeBytes + size) return std::optional<Bytes>();
  std::optional record = Bytes::copy_of(std::string_view(buffer).substr(kSizeBytes, size));
  buffer.erase(0, kSizeBytes + size);
  return record;
}

std::span<const Verb> verbs() {
  return kVerbs;
}

Result<Verb> verb_of(const Request& request) {
  const std::string name = request.words.empty() ? "" : request.words.front();
  const auto* verb = std::ranges::find(kVerbs, name, &Verb::name);
  if (verb == kVerbs.end())
    return Error(Errc::invalid_argument, "there is no command " + config::quoted(name));
  const std::string arguments(verb->arguments);
  const std::size_t listed = arguments.empty() ? 0 : config::split(arguments, ' ').size();
  const std::size_t given = request.words.size() - 1;
  if (given == listed || (given + 1 == listed && arguments.ends_with(']')) ||
      (given > listed && arguments.ends_with("...")))
    return *verb;
  return Error(Errc::invalid_argument,
               name + " takes " + (listed == 0 ? "no arguments" : arguments));
}

std::optional<std::uint64_t> parse_decimal(std::string_view word) {
  std::uint64_t number = 0;
  const auto [end, failed] =
      std::from_chars(std::to_address(word.begin()), std::to_address(word.end()), number);
  return failed == std::errc() && end == std::to_address(word.end()) ? std::optional(number)
                                                                     : std::nullopt;
}

}  // namespace raftkit::control
