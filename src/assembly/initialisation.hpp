// The writes of a single member's first start: the seed, the beginning of the log and the identity.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "raftkit/config_member.hpp"
#include "raftkit/log_storage.hpp"
#include "raftkit/snapshot.hpp"
#include "raftkit/state_machine.hpp"

#include "assembly/advertised_urls.hpp"
#include "assembly/first_start.hpp"
#include "assembly/log_place.hpp"

namespace raftkit::assembly {

/// The open parts of a member that has no identity file yet.
struct NewMember {
  const config::MemberOptions& options;
  storage::Disk& disk;
  LogSink& log_sink;
  const LogPlace& log_place;
  std::string log_path;
  LogStorage& log;
  SnapshotStore& snapshots;
  StateMachine& state_machine;
  AdvertisedUrls advertised;
  /// Called once a seed has made the cluster ID in the plan final. An error ends the start.
  std::function<Result<void>()> check_founder;
  std::int64_t unix_seconds = 0;
};

/// Initialises the member as `plan` says, and completes the plan's identity. The call can be
/// repeated after a crash. Errors: corrupt_data (the log or the state machine was in use) ·
/// invalid_option · those of the seed, the stores and `check_founder`.
[[nodiscard]] Result<void> initialise_member(const NewMember& member, FirstStart& plan);

}  // namespace raftkit::assembly
