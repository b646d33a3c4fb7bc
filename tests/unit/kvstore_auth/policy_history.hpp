// A real policy that goes through the same changes as the model's, without a store.
#pragma once

#include <cstdint>
#include <string>

#include <rapidcheck.h>

#include "history.hpp"
#include "state_machine/auth_commands.hpp"
#include "state_machine/result.hpp"

namespace kvstore::test {

/// Draws its seed from RapidCheck, so only a property can construct it.
struct PolicyHistory {
  PolicyHistory()
      : history(*rc::gen::noShrink(
            rc::gen::resize(rc::kNominalSize, rc::gen::arbitrary<std::uint32_t>()))) {
    for (const ExpectedEntry& entry : history.begin())
      follow(entry);
  }

  void change() { follow(history.next_auth_change(history.below(std::size_t{1} << 30))); }
  void follow(const ExpectedEntry& entry) {
    if (entry.command.has_auth() && !is_refusal(entry.result))
      policy = change_policy(policy, entry.command.auth()).value();
  }
  [[nodiscard]] Caller caller() {
    return history.chance(20) ? Caller{.kind = Caller::Kind::bad_token} : history.caller();
  }
  [[nodiscard]] std::string describe(const Caller& caller) const {
    return "caller " + caller.user + " of kind " + std::to_string(static_cast<int>(caller.kind)) +
           " with token revision " + std::to_string(caller.token_revision) + ", policy at " +
           history.policy().describe() + "\n";
  }

  History history;
  auth::PolicyPtr policy = auth::initial_policy();
};

}  // namespace kvstore::test
