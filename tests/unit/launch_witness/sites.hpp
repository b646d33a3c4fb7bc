// A test fixture of launched data members and witnesses, on memory disks and loopback ports.
#pragma once

#include <algorithm>
#include <atomic>
#include <sstream>

#include "inspect/print.hpp"
#include "support/launched_members.hpp"

namespace raftkit::launch_witness_test {

using test::wait_until;

/// Returns the message of the error, or "accepted".
template <class Value>
std::string refusal(const Result<Value>& result) {
  return result ? "accepted" : result.error().message();
}

/// The founders m0, m1 and so on, and room for one more member. All run on one thread.
class Sites : public test::LaunchedMembers {
 public:
  static constexpr NodeId kAdded{0x99};

  explicit Sites(std::size_t founders, std::vector<std::string> witnesses = {})
      : LaunchedMembers({.members = founders + 1}), witnesses_(std::move(witnesses)) {}

  /// Returns the options of member `self`. The last member joins as a witness.
  LaunchOptions options(std::size_t self) {
    LaunchOptions options = options_in_memory(self);
    options.attributes.emplace(kClientUrlsAttribute, "http://127.0.0.1:1");
    config::MemberOptions& member = options.member;
    member.initial_witnesses = witnesses_;
    const bool joins = self + 1 == urls.size();
    if (joins) member.initial_join = config::parse_url_list(urls[0]).value();
    member.witness = joins || std::ranges::count(witnesses_, member.name) > 0;
    member.election_timeout = config::Milliseconds(200);
    if (!member.witness) options.state_machine = make_machine;
    return options;
  }

  /// Returns the same options for a data member.
  LaunchOptions data_options(std::size_t self) {
    LaunchOptions changed = options(self);
    changed.member.witness = false;
    changed.state_machine = make_machine;
    return changed;
  }

  using LaunchedMembers::start;
  void start(std::size_t self) { REQUIRE(refusal(start(self, options(self))) == "accepted"); }

  /// Starts all founders, and waits until the first one knows that each has published itself.
  void found() {
    for (std::size_t self = 0; self + 1 < urls.size(); ++self)
      start(self);
    for (std::size_t self = 0; self + 1 < urls.size(); ++self)
      await_published(self);
  }

  void await_published(std::size_t self) {
    wait_until([&] { return node(self).status().published && !described(self).name.empty(); });
  }

  /// Adds the last member under the ID kAdded.
  void add(MemberOperation operation) {
    const MembershipChange change{.steps = {{operation, {kAdded, "", {urls.back()}}}}};
    wait_until([&] {
      test::outcome_of([&](auto done) { node(0).async_change_membership(change, done); });
      return node(0).status().membership->contains(kAdded);
    });
  }

  /// Commits `command` at least `count` times through the first member.
  void propose(const std::string& command, std::size_t count) {
    const auto committed = std::make_shared<std::atomic<std::size_t>>(0);
    wait_until([&] {
      const auto answered = std::make_shared<std::atomic<std::size_t>>(0);
      const std::size_t missing = count - *committed;
      for (std::size_t i = 0; i < missing; ++i) {
        node(0).async_propose(Bytes::copy_of(command),
                              [committed, answered](error_code failed, const ProposeResult&) {
                                if (!failed) ++*committed;
                                ++*answered;
                              });
      }
      wait_until([&] { return *answered == missing; });
      return *committed == count;
    });
  }

  void await_caught_up(std::size_t self) {
    const Index commit = node(0).status().commit;
    wait_until([&] { return node(self).status().applied >= commit; });
  }

  /// Returns what the first member knows about member `self`, which must be running.
  Member described(std::size_t self) {
    const MembershipPtr members = node(0).status().membership;
    const Member* const found = members->find(node(self).status().id);
    return found == nullptr ? Member{} : *found;
  }

  /// Returns what raftkit-inspect finds in the directory of a stopped member.
  inspect::Report report(std::size_t self) {
    const inspect::InspectOptions everything{.directory = "/data",
                                             .is_thorough = true,
                                             .entries = inspect::Range{Index{1}, Index{1'000'000}}};
    return inspect::inspect(disk(self), everything).value();
  }

  Instance& instance(std::size_t self) { return *place(self).single; }

 private:
  static Result<std::unique_ptr<StateMachine>> make_machine(const StateMachineHome& /*home*/) {
    return std::unique_ptr<StateMachine>(std::make_unique<test::Machine>());
  }

  std::vector<std::string> witnesses_;
};

inline std::string text_of(const inspect::Report& report) {
  std::ostringstream out;
  inspect::print_text(out, report);
  return out.str();
}

inline std::string json_of(const inspect::Report& report) {
  std::ostringstream out;
  inspect::print_json(out, report);
  return out.str();
}

}  // namespace raftkit::launch_witness_test
