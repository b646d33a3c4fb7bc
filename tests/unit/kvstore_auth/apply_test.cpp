// Property tests that compare the state machine's verdicts with the naive model's.
#include <algorithm>
#include <map>
#include <utility>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "auth/permissions.hpp"
#include "history.hpp"
#include "mvcc/leases.hpp"
#include "state_machine/auth_commands.hpp"
#include "support/property.hpp"
#include "unit/kvstore/machine.hpp"

namespace kvstore::test::apply_test {

namespace {

using Log = std::vector<ExpectedEntry>;

std::optional<RequestError> refusal_in(const raftkit::Bytes& result) {
  if (!is_refusal(result)) return std::nullopt;
  EmptyResponse unused;
  return refusal(decode_result(result, unused));
}

std::string outcome_of(const raftkit::Bytes& result) {
  const auto refused = refusal_in(result);
  return refused ? make_error(*refused).message() : "a response";
}

void expect_result(const ExpectedEntry& entry, const raftkit::Bytes& result) {
  if (result.view() == entry.result.view()) return;
  RC_FAIL(entry.command.ShortDebugString() + " gave " + outcome_of(result) +
          ", but the model expects " + outcome_of(entry.result));
}

/// Unlike PolicyModel::describe(), this includes every stored field.
std::string dump(const auth::Policy& policy) {
  std::string text = policy.settings.ShortDebugString();
  for (const auto& [name, user] : policy.users)
    text += "\nuser " + name + " " + user->ShortDebugString();
  for (const auto& [name, role] : policy.roles)
    text += "\nrole " + name + " " + role->record.ShortDebugString();
  return text;
}

void expect_state(Machine& machine, const History& history) {
  RC_ASSERT(PolicyModel::describe(*(*machine).policy()) == history.policy().describe());
  RC_ASSERT(machine.read(everything()).value().SerializeAsString() ==
            std::get<RangeResponse>(history.store().read(everything())).SerializeAsString());
  RC_ASSERT((*machine).alarms() == history.alarms());
  RC_ASSERT(machine.view()->compacted() == history.store().compacted());
  Model::Leases leases;
  must(mvcc::scan_leases(*machine.view(), [&](const mvcc::Lease& lease) {
    leases[lease.id] = lease;
    return true;
  }));
  RC_ASSERT(leases == history.store().leases());
}

/// A client needs this verdict to list the keys of a lease, or to renew it.
void expect_lease_verdict(Machine& machine, History& history) {
  const Caller caller = history.caller();
  const Access access = history.chance(2) ? Access::read : Access::write;
  const auto lease = 1 + static_cast<std::int64_t>(history.below(History::kLeases));
  Verdict expected = history.policy().identity(caller);
  for (const std::string& key : history.store().keys_of(lease)) {
    if (expected == Verdict::allowed) expected = history.policy().judge(caller, access, {key});
  }
  const auto view = machine.view();
  const auth::Rights rights(*view->position().policy, caller);
  RC_ASSERT(judge_lease(*view, rights, access, lease).value() == expected);
}

/// With one byte for each step, the store leaves every range deletion to the background.
void choose_step_bytes(Machine& machine, History& history) {
  machine.set_step_bytes(history.chance(2) ? 1 : std::size_t{1} << 20);
  machine.reopen();
}

/// A member that applies each entry in a batch of its own, and is compared with the model each
/// time.
struct SteadyMember {
  void apply(const ExpectedEntry& entry) {
    const auth::PolicyPtr before = (*machine).policy();
    expect_result(entry, machine.apply({entry.command}).front());
    if (is_refusal(entry.result) || !entry.command.has_auth())
      RC_ASSERT((*machine).policy() == before);
    log.push_back(entry);
    policies.push_back((*machine).policy());
  }

  Machine machine;
  Log log;
  std::vector<auth::PolicyPtr> policies = {auth::initial_policy()};  // by applied index
};

/// A member that applies the log in larger batches, restarts, loses power and restores snapshots.
class TroubledMember {
 public:
  TroubledMember(SteadyMember& leader, History& history) : leader_(leader), history_(history) {
    choose_step_bytes(machine_, history_);
  }

  void catch_up() {
    while (machine_.applied() < leader_.log.size()) {
      const std::size_t first = machine_.applied();
      const std::size_t end = std::min(leader_.log.size(), first + 1 + history_.below(40));
      std::vector<Command> batch;
      for (std::size_t at = first; at < end; ++at)
        batch.push_back(leader_.log[at].command);
      const auto results = machine_.apply(batch);
      for (std::size_t at = first; at < end; ++at)
        expect_result(leader_.log[at], results[at - first]);
      expect_policy();
    }
    expect_state(machine_, history_);
  }

  void suffer() {
    const auto kind = history_.below(8);
    if (kind == 0) choose_step_bytes(machine_, history_);
    if (kind == 1) must(machine_.restore(leader_.machine.capture(), leader_.log.size()));
    if (kind == 2) durable_ = machine_.sync();
    if (kind == 3 || kind == 4) {
      const auto survivors = static_cast<raftkit::testing::Survivors>(history_.below(5));
      machine_.lose_power(history_.below(1000), survivors);
      RC_ASSERT(machine_.applied() >= durable_);
    }
    expect_policy();
  }

 private:
  void expect_policy() {
    RC_ASSERT(dump(*(*machine_).policy()) == dump(*leader_.policies.at(machine_.applied())));
  }

  SteadyMember& leader_;
  History& history_;
  Machine machine_;
  std::uint64_t durable_ = 0;
};

void run(std::uint32_t first_seed, const std::vector<std::uint32_t>& seeds) {
  History history(first_seed);
  SteadyMember steady;
  choose_step_bytes(steady.machine, history);
  TroubledMember troubled(steady, history);
  for (const ExpectedEntry& entry : history.begin())
    steady.apply(entry);
  for (const std::uint32_t seed : seeds) {
    steady.apply(history.next(seed));
    expect_state(steady.machine, history);
    expect_lease_verdict(steady.machine, history);
    if (!history.chance(16)) continue;
    troubled.suffer();
    troubled.catch_up();
  }
  troubled.catch_up();
}

/// Counts the outcomes that the model expects in histories with fixed seeds.
struct Outcomes {
  Outcomes() {
    for (std::uint64_t run = 0; run < 200; ++run) {
      History history(run);
      history.begin();
      for (std::uint64_t step = 0; step < 100; ++step) {
        const ExpectedEntry entry = history.next(1000 * run + step);
        count(entry, history);
      }
    }
  }

  void count(const ExpectedEntry& entry, const History& history) {
    const auto refused = refusal_in(entry.result);
    if (refused) ++refusals[*refused];
    if (!entry.is_restricted) return;
    if (!refused) ++allowed[entry.command.command_case()];
    if (refused != RequestError::permission_denied) return;
    ++denied[entry.command.command_case()];
    const Caller caller = auth::proposer_of(entry.command);
    if (history.policy().judge(caller, entry.command, Model()) == Verdict::allowed)
      ++denied_by_lease[entry.command.command_case()];
  }

  std::map<RequestError, int> refusals;
  // These count only the commands of valid users who lack some permission.
  std::map<Command::CommandCase, int> allowed;
  std::map<Command::CommandCase, int> denied;
  std::map<Command::CommandCase, int> denied_by_lease;
};

Outcomes& outcomes() {
  static Outcomes counted;
  return counted;
}

}  // namespace

TEST_CASE("Members judge every command as the model does, whatever their batches and restarts",
          "[kvstore][auth][property]") {
  raftkit::test::check_property("histories of users, roles and requests", [] {
    const auto seed = rc::gen::resize(rc::kNominalSize, rc::gen::arbitrary<std::uint32_t>());
    const auto first_seed = *rc::gen::noShrink(seed);
    run(first_seed,
        *rc::gen::scale(3,
                        rc::gen::container<std::vector<std::uint32_t>>(rc::gen::noShrink(seed))));
  });
}

TEST_CASE("The generated histories often allow and often deny each kind of write",
          "[kvstore][auth]") {
  const auto kind =
      GENERATE(Command::kPut, Command::kDeleteRange, Command::kTxn, Command::kLeaseRevoke);
  CAPTURE(kind);
  CHECK(outcomes().allowed[kind] >= 50);
  CHECK(outcomes().denied[kind] >= 50);
  if (kind != Command::kDeleteRange) CHECK(outcomes().denied_by_lease[kind] >= 20);
}

TEST_CASE("The generated histories often deny the commands that need root", "[kvstore][auth]") {
  const auto kind = GENERATE(Command::kCompaction,
                             Command::kAlarm,
                             Command::kFeatureLevel,
                             Command::kLeaseCheckpoints,
                             Command::kAuth);
  CAPTURE(kind);
  CHECK(outcomes().denied[kind] >= 10);
}

TEST_CASE("The generated histories reach each refusal of an identity or of a change",
          "[kvstore][auth]") {
  const auto error = GENERATE(RequestError::no_identity,
                              RequestError::ended_token,
                              RequestError::root_user_missing,
                              RequestError::root_role_missing,
                              RequestError::user_name_empty,
                              RequestError::user_exists,
                              RequestError::user_not_found,
                              RequestError::role_name_empty,
                              RequestError::role_exists,
                              RequestError::role_not_found,
                              RequestError::role_not_granted,
                              RequestError::permission_not_given,
                              RequestError::permission_not_granted,
                              RequestError::invalid_auth_management,
                              RequestError::no_space);
  CAPTURE(error);
  CHECK(outcomes().refusals[error] >= 3);
}

}  // namespace kvstore::test::apply_test
