// Which histories a recovery or a restore replaces, and whether it may do so.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raftkit/disk.hpp"

#include "assembly/identity.hpp"
#include "assembly/start_port.hpp"
#include "base/heritage.hpp"

namespace raftkit::assembly {

/// The URLs of those that answer for a history which a start would replace.
struct Survivors {
  std::vector<std::string> quorum;  ///< empty unless they are one
  std::vector<std::string> rivals;  ///< They belong to another successor of that history.
};

/// Asks the members that this one would leave, and its own recorded address. A member that refuses
/// the question counts, and an empty one does not. It blocks for a second for each URL that is
/// silent.
[[nodiscard]] Survivors find_survivors(const Membership& known,
                                       const Identity& identity,
                                       const base::Heritage& heritage,
                                       StartPort& port);

struct Restore {
  enum class Kind : std::uint8_t { members, hosts };

  Kind kind = Kind::members;
  std::string backup;  ///< its path, for messages
  Membership source;   ///< the members or hosts that the backup names
  std::vector<std::string> own_urls = {};
  std::vector<std::string> founder_urls = {};  ///< of the other founders
  NodeId self = {};                            ///< of a member
};

/// Returns what the restored cluster inherits, which is nothing unless a founder takes over a peer
/// URL of its source. Errors: invalid_option, if it does so beside a quorum or a successor of that
/// source · those of StartPort::listen().
[[nodiscard]] Result<base::Heritage> review_restore(const Restore& restore, StartPort& port);

/// Returns the member of `members` that has founded `cluster` alone, if there is one.
[[nodiscard]] base::Heritage find_lone_founder(ClusterId cluster, const Membership& members);

/// A missing file gives an empty heritage.
[[nodiscard]] base::Heritage read_heritage(storage::Disk& disk, const std::string& data_directory);
/// Errors: those of Disk.
[[nodiscard]] Result<void> write_heritage(storage::Disk& disk,
                                          const std::string& data_directory,
                                          const base::Heritage& heritage);

}  // namespace raftkit::assembly
