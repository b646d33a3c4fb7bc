// The options of the members and hosts in the tests of typed machines.
#pragma once

#include "raftkit/typed.hpp"

#include "unit/service/services.hpp"

namespace raftkit::test {

class TypedHosts {
 public:
  explicit TypedHosts(std::size_t founders, std::size_t joiners = 0)
      : founders_(founders), places_({.members = founders + joiners}) {}

  /// Its factory makes a counter on bytes.
  [[nodiscard]] LaunchOptions member(std::size_t number) const {
    LaunchOptions options;
    options.member = places_.flags(number, founders_);
    options.state_machine = [](const auto&) {
      return with_sessions(std::make_unique<CounterMachine>());
    };
    return options;
  }
  [[nodiscard]] HostLaunchOptions placed(std::size_t number, std::uint64_t groups) const {
    return {.member = places_.flags(number, founders_),
            .segment_bytes = 1 << 20,
            .placement = PlacementOptions{.groups = groups}};
  }

 private:
  std::size_t founders_;
  LaunchedMembers places_;
};

/// Waits until all groups answer `newest`.
template <class Machine, class Query>
void await_level(const Client<Machine>& client, const Query& newest) {
  for (const GroupId group : must(client.groups()))
    wait_until([&] { return client.in_group(group).call(newest).has_value(); });
}

}  // namespace raftkit::test
