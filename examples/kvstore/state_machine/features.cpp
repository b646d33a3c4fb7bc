#include "state_machine/features.hpp"

#include <algorithm>
#include <charconv>
#include <string>

namespace kvstore {

Level level_needed(const Command& command) {
  // No default: a new command does not compile until it has a level.
  switch (command.command_case()) {
    case Command::kPut:
    case Command::kDeleteRange:
    case Command::kTxn:
    case Command::kCompaction:
    // Released programs skip this one, and it changes nothing that they store.
    case Command::kFeatureLevel:
      return Level::first_release;
    case Command::kLeaseGrant:
    case Command::kLeaseRevoke:
      return Level::leases;
    case Command::kAlarm:
      return Level::alarms;
    case Command::kLeaseCheckpoints:
      return Level::lease_checkpoints;
    case Command::kAuth:
      if (command.auth().change_case() == AuthChange::CHANGE_NOT_SET) break;
      return Level::auth;
    case Command::COMMAND_NOT_SET:
      break;
  }
  return Level{number_of(kNewestLevel) + 1};
}

Level level_of(const raftkit::Member& member) {
  std::uint32_t number = member.is_witness ? number_of(kFirstLevelWithWitnesses) : 0;
  const auto attribute = member.attributes.find(kLevelAttribute);
  if (attribute != member.attributes.end()) {
    const std::string& text = attribute->second;
    std::from_chars(text.data(), text.data() + text.size(), number);
  }
  return Level{number};
}

Level level_of_all_members(const raftkit::Membership& members) {
  if (Level{members.level} > kLastAttributeLevel) return Level{members.level};
  Level lowest = kLastAttributeLevel;
  for (const raftkit::Member& member : members.members)
    lowest = std::min(lowest, level_of(member));
  return lowest;
}

Level level_of_started_members(const raftkit::Membership& members) {
  if (Level{members.level} > kLastAttributeLevel) return Level{members.level};
  Level lowest = kLastAttributeLevel;
  for (const raftkit::Member& member : members.members) {
    if (has_started(member)) lowest = std::min(lowest, level_of(member));
  }
  return lowest;
}

}  // namespace kvstore
