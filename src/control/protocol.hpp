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
inline constexpr std::size_t kMaxFileAnswerBytes = std::size_t{32} << 20;
inline constexpr std::size_t kMaxReplyBytes = std::size_t{256} << 20;

struct Request {
  std::vector<std::string> words;  ///< the verb and its arguments
  std::optional<GroupId> group = {};
  bool is_json = false;
  bool is_confirmed = false;
  std::string origin = {};   ///< The member that takes the request from the tool sets it.
  std::string shown = {};    ///< the question that was confirmed; empty after --yes
  bool opens_files = false;  ///< The tool answers FileCalls.
  bool may_be_stale = false;
  bool discards_data = false;
  bool may_be_torn = false;

  static auto fields(auto& self) {
    auto& [words, group, json, confirmed, origin, shown, files, stale, discards, torn] = self;
    return std::tie(words, group, json, confirmed, origin, shown, files, stale, discards, torn);
  }
};

/// A call of storage::Disk, or of the file that was last opened, which the tool makes for the
/// member.
struct FileCall {
  /// On the wire: never reuse a value.
  enum class Kind : std::uint8_t {
    create,
    write,
    sync,
    open,
    read,
    list,
    lock,
    rename,
    remove,
    make_directory,
    sync_directory
  };

  Kind kind = Kind::open;
  std::string path = {};
  std::string data = {};  ///< that are written, or the new name
  std::uint64_t offset = 0;
  std::uint64_t size = 0;

  static auto fields(auto& self) {
    return std::tie(self.kind, self.path, self.data, self.offset, self.size);
  }
};

struct FileAnswer {
  Errc error = {};
  std::string data = {};  ///< that were read, or the error's message
  std::uint64_t size = 0;
  std::vector<std::string> names = {};

  static auto fields(auto& self) { return std::tie(self.error, self.data, self.size, self.names); }
};

struct Reply {
  /// On the wire: never reuse a value.
  enum class Kind : std::uint8_t { done, failed, unwell, question, progress, file };

  Kind kind = Kind::done;
  std::string text;
  std::optional<FileCall> file = {};

  [[nodiscard]] bool is_last() const { return kind != Kind::progress && kind != Kind::file; }

  static auto fields(auto& self) { return std::tie(self.kind, self.text, self.file); }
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
    {Scope::view, "status", "", "List the problems, and the members or hosts."},
    {Scope::view, "wait", "", "Wait until only warnings are left, and nothing moves."},
    {Scope::view, "may-stop", "[HOST...]", "Say whether these hosts may stop (default: this one)."},
    {Scope::view, "groups", "", "List the groups with their leaders and lag."},
    {Scope::view, "members", "", "List the members of a group."},
    {Scope::view, "events", "", "List the latest log lines of all members."},
    {Scope::group, "add-learner", "PEER-URL|HOST", "Add a member that does not vote yet."},
    {Scope::group, "add-witness", "PEER-URL|HOST", "Add a voter that stores no data."},
    {Scope::group, "promote", "MEMBER", "Turn a learner that has caught up into a voter."},
    {Scope::group, "remove", "MEMBER", "Remove a member for good."},
    {Scope::group, "move-leader", "[MEMBER]", "Transfer the leadership."},
    {Scope::group, "add-replica", "HOST", "Add a voter on a host."},
    {Scope::group, "move-replica", "HOST HOST", "Move a voter from one host to another."},
    {Scope::group, "compare", "", "Compare the digests of all replicas."},
    {Scope::member, "snapshot", "", "Take a snapshot, and shorten the log."},
    {Scope::member, "backup", "PATH", "Save a group to a file, or all to a directory."},
    {Scope::member, "repair", "[SOURCE]", "Replace this member's state with another member's."},
    {Scope::member, "recover", "", "Make this member the only one after a lost quorum."},
    {Scope::member, "hold-level", "[LEVEL]", "Keep the level from rising, to allow a rollback."},
    {Scope::member, "release-level", "", "Let the level rise again."},
    {Scope::member, "restart", "", "Start a host's replica that has failed."},
    {Scope::member, "erase", "", "Delete a host's replica."},
    {Scope::member,
     "restore",
     "PATH GENERATION HOST...",
     "Create a group on these hosts from a backup."},
    {Scope::member, "drain", "HOST HOST...", "Move this host's groups off the first host named."},
    {Scope::placement, "cordon", "[HOST|ZONE...]", "Prepare hosts for a stop (default: this one)."},
    {Scope::placement, "uncordon", "[HOST|ZONE...]", "End their cordon (default: this one)."},
    {Scope::placement, "retire", "HOST", "Empty a host, and wait until it may be stopped."},
    {Scope::placement, "unretire", "HOST", "Give a retired host replicas again."},
    {Scope::placement, "pause", "", "Stop the placement from starting moves."},
    {Scope::placement, "resume", "", "Let the placement start moves again."},
    {Scope::placement, "add-group", "", "Add the group that --group names."},
    {Scope::placement, "remove-group", "", "Delete the group that --group names, with its data."},
});

/// Errors: invalid_argument, for an unknown verb or a wrong number of arguments.
[[nodiscard]] Result<Verb> verb_of(const Request& request);

}  // namespace raftkit::control
