// What raftkit-ctl and a member tell each other. A connection carries one request and its replies.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"
#include "raftkit/types.hpp"

namespace raftkit::control {

inline constexpr std::size_t kMaxRequestBytes = std::size_t{16} << 10;
inline constexpr std::size_t kMaxReplyBytes = std::size_t{256} << 20;

struct Request {
  std::vector<std::string> words;  ///< the verb and its arguments
  std::optional<GroupId> group = {};
  bool is_json = false;
  bool is_confirmed = false;
  std::string origin = {};  ///< The member that takes the request from the tool sets it.

  static auto fields(auto& self) {
    return std::tie(self.words, self.group, self.is_json, self.is_confirmed, self.origin);
  }
};

struct Reply {
  /// On the wire: never reuse a value. Each kind but `progress` is the last reply.
  enum class Kind : std::uint8_t { done = 0, failed = 1, unwell = 2, question = 3, progress = 4 };

  Kind kind = Kind::done;
  std::string text;

  static auto fields(auto& self) { return std::tie(self.kind, self.text); }
};

/// Puts the record's size in front of it, in four little-endian bytes.
[[nodiscard]] std::string frame_of(const Bytes& record);
/// Removes the first frame from `buffer` if it is complete, and returns its record. Errors:
/// message_too_large.
[[nodiscard]] Result<std::optional<Bytes>> take_frame(std::string& buffer, std::size_t max_bytes);

struct Verb {
  enum class Scope : std::uint8_t {
    view,       ///< It changes nothing.
    group,      ///< Any working replica can do it. Only these verbs may come from another member.
    member,     ///< It concerns the member or host that is asked.
    placement,  ///< It needs PlacementOptions.
  };

  Scope scope;
  std::string_view name;
  std::string_view arguments;  ///< `[A]` is optional, and `A...` may be repeated.
  std::string_view help;
};

using Scope = Verb::Scope;

inline constexpr auto kVerbs = std::to_array<Verb>({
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
    {Scope::placement, "remove-group", "", "Delete the group that --group names, with its data."},
});

/// Errors: invalid_argument, for an unknown verb or a wrong number of arguments.
[[nodiscard]] Result<Verb> verb_of(const Request& request);
[[nodiscard]] std::optional<std::uint64_t> parse_decimal(std::string_view word);

}  // namespace raftkit::control
