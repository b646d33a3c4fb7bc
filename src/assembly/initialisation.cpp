#include "assembly/initialisation.hpp"

#include "assembly/data_directory.hpp"
#include "assembly/seeding.hpp"
#include "base/no_throw.hpp"
#include "driver/peers/era.hpp"
#include "driver/recovery.hpp"

namespace raftkit::assembly {

namespace {

std::string path_in(const NewMember& member, const char* name) {
  return member.options.data_dir + "/member/" + name;
}

/// Returns whether the log holds no entry and no vote, so that its member has promised nothing.
bool is_only_begun(const LoadedLog& loaded) {
  return loaded.last == loaded.base.index && !loaded.hard_state.voted_for;
}

// An earlier first start may have begun the log, and was interrupted before it wrote the identity.
Result<void> check_unused(const NewMember& member, const FirstStart& plan, const LoadedLog& log) {
  const bool is_untouched = log.last <= driver::kBootstrap.index && !log.hard_state.voted_for &&
                            log.hard_state.term <= driver::kBootstrap.term;
  const bool was_begun_for_seed = plan.seed && log.base == plan.seed->last && is_only_begun(log);
  if (!is_untouched && !was_begun_for_seed) {
    const std::string for_other_seed =
        "If a first start from a backup or from initial data was interrupted, repeat it with the "
        "same data, or remove " +
        path_in(member, "") + " and that log. ";
    return Error(Errc::corrupt_data,
                 path_in(member, "identity") + " is missing, but " + member.log_path +
                     " was in use. " + member.log_place.remedy_for_used_log() +
                     (is_only_begun(log) ? for_other_seed : "") + kReplace);
  }
  if (plan.membership != nullptr || log.last == Index{0}) return {};
  return Error(
      Errc::invalid_option,
      member.log_path +
          " was created for a new cluster, but --initial-cluster-state is existing: remove " +
          path_in(member, "") + " and that log, and start again");
}

// An interrupted first start may have left its seed in the state machine. With an identity, the
// directory could then neither start nor be seeded again.
Result<void> check_unseeded(const NewMember& member) {
  StateMachine& machine = member.state_machine;
  if (machine.kind() != StateMachineKind::on_disk) return {};
  const auto applied =
      base::no_throw(Errc::state_machine_failed, [&] { return machine.applied_index(); });
  if (!applied) return applied.error();
  if (*applied <= driver::kBootstrap.index) return {};
  return Error(Errc::corrupt_data,
               "the state machine in " + path_in(member, "state") + " has applied index " +
                   to_string(*applied) +
                   ", but this member has no log. If a first start with initial data was "
                   "interrupted, repeat it with the same data. Otherwise start a new cluster "
                   "from a backup, or move " +
                   path_in(member, "") + " aside, which may hold the only copy of the data");
}

Result<void> install_planned_seed(const NewMember& member, FirstStart& plan) {
  const Seed& seed = *plan.seed;
  member.log_sink.log(LogLevel::info,
                      "seed_install",
                      "installing the initial data of a new cluster",
                      {{"term", to_string(seed.last.term)}, {"index", to_string(seed.last.index)}});
  const auto derived =
      install_seed(seed, member.state_machine, plan.membership, plan.identity.cluster);
  if (!derived) return in_context("cannot install the initial data", derived.error());
  // The cluster ID depends on the data, so only now can the other members be asked about it.
  plan.identity.cluster = *derived;
  return member.check_founder();
}

Result<void> begin_planned_log(const NewMember& member, const FirstStart& plan) {
  if (plan.membership == nullptr) return driver::begin_to_join(member.log, {});
  if (!plan.seed) return driver::bootstrap(member.log, {}, plan.membership);
  return driver::bootstrap_from_seed(member.log,
                                     member.snapshots,
                                     member.state_machine,
                                     {plan.seed->last, plan.membership},
                                     member.unix_seconds);
}

}  // namespace

Result<void> initialise_member(const NewMember& member, FirstStart& plan) {
  const std::string where = "--data-dir " + member.options.data_dir;
  const auto loaded = member.log.load({});
  if (!loaded) return with_remedy(loaded.error());
  if (*loaded) {
    if (auto unused = check_unused(member, plan, **loaded); !unused) return unused;
  }
  auto seeded = plan.seed ? install_planned_seed(member, plan) : check_unseeded(member);
  if (!seeded) return seeded;
  if (auto saved = member.advertised.save(); !saved) return in_context(where, saved.error());
  if (auto begun = begin_planned_log(member, plan); !begun) return begun;
  Identity& identity = plan.identity;
  identity.kind = member.state_machine.kind();
  identity.is_witness = member.options.witness;
  // The identity comes last, because it says that everything else was made.
  if (auto claimed = member.log_place.claim(member.disk, identity); !claimed) return claimed;
  if (auto written = write_identity(member.disk, path_in(member, "identity"), identity); !written)
    return in_context(where, written.error());
  member.log_sink.log(LogLevel::info,
                      "member_bootstrap",
                      plan.membership == nullptr ? "initialised a new member of a running cluster"
                                                 : "initialised a member of a new cluster",
                      {{"cluster", to_string(identity.cluster)},
                       {"member", to_string(identity.member)},
                       {"name", member.options.name}});
  return {};
}

}  // namespace raftkit::assembly
