#include "assembly/seeding.hpp"

#include <string>

#include "raftkit/detail/endian.hpp"

#include "base/level.hpp"
#include "base/no_throw.hpp"
#include "config/digest.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

// Every release must compute the same ID, or its members could not found a cluster together.
Result<ClusterId> derive_cluster_id(ClusterId unseeded, EntryId last, const std::string& digest) {
  return config::derived_cluster_id(unseeded,
                                    big_endian(unseeded.value) + big_endian(last.term.value) +
                                        big_endian(last.index.value) + digest);
}

}  // namespace

Result<ClusterId> install_seed(const Seed& seed,
                               StateMachine& state_machine,
                               const MembershipPtr& founders,
                               ClusterId unseeded) {
  return base::no_throw(Errc::state_machine_failed, [&]() -> Result<ClusterId> {
    if (auto known = base::check_level(*founders, state_machine.command_versions().newest); !known)
      return known.error();
    const auto digest = seed.install(state_machine.present_object(), {seed.last, founders});
    if (!digest) return digest.error();
    if (auto at_index = driver::check_installed(state_machine, seed.last.index); !at_index)
      return at_index.error();
    return derive_cluster_id(unseeded, seed.last, *digest);
  });
}

bool may_differ_only_in_seed(ClusterId left, ClusterId right) {
  return (left.value & config::kKeptClusterIdBits) == (right.value & config::kKeptClusterIdBits);
}

}  // namespace raftkit::assembly
