// The fixture for the tests of Service.
#pragma once

#include <array>
#include <optional>

#include "raftkit/service.hpp"

#include "support/launched_members.hpp"
#include "support/results.hpp"

namespace raftkit::test {

/// Returns the answer to a command.
inline std::string ask(const Replica& replica, std::string_view command) {
  return std::string(must(replica.propose(Bytes::copy_of(command))).result.view());
}

/// Repeats a change of the membership while it is dropped. The caller's member may have applied the
/// previous change before the leader has.
template <class Change>
auto must_change(const Change& change) {
  auto result = change();
  wait_until([&] {
    return error_of(result) != Errc::proposal_dropped ||
           error_of(result = change()) != Errc::proposal_dropped;
  });
  return must(std::move(result));
}

/// Adds sessions, with which a command also succeeds through an election.
inline std::unique_ptr<StateMachine> with_sessions(std::unique_ptr<StateMachine> machine) {
  return SessionStateMachine::create(std::move(machine), make_cluster_clock()).value();
}

/// Holds up other threads until it is opened, or for longer than any test waits. Thread-safe.
class Barrier {
 public:
  void pass() {
    is_reached_ = true;
    opened_.wait_for(2 * kPatience);
  }
  void await_arrival() const {
    wait_until([this] { return is_reached_.load(); });
  }
  void open() { open_.set_value(); }

 private:
  std::atomic<bool> is_reached_ = false;
  std::promise<void> open_;
  std::shared_future<void> opened_ = open_.get_future();
};

/// Runs up to four members or hosts, which are numbered from 0. Owner: the test's thread.
class Services {
 public:
  explicit Services(std::size_t founders) : founders_(founders) {}

  [[nodiscard]] LaunchOptions member(std::size_t number) const {
    LaunchOptions options;
    options.member = flags(number);
    options.state_machine = machine;
    options.tune = tune;
    return options;
  }
  [[nodiscard]] HostLaunchOptions host(std::size_t number) const {
    return {.member = flags(number),
            .segment_bytes = 1 << 20,
            .state_machine = [make = machine](GroupId, const auto& home) { return make(home); }};
  }

  template <class Options>
  Service& start(std::size_t number, Options options, ServiceOptions more = {}) {
    return running_.at(number).emplace(must(Service::start(std::move(options), std::move(more))));
  }
  Service& start(std::size_t number) { return start(number, member(number)); }
  void adopt(std::size_t number, Service service) {
    running_.at(number).emplace(std::move(service));
  }
  void start_founders() {
    for (std::size_t each = 0; each < founders_; ++each)
      start(each);
  }
  void stop(std::size_t number) { running_.at(number).reset(); }
  Service& operator[](std::size_t number) { return running_.at(number).value(); }

  std::size_t await_leader() {
    std::size_t found = 0;
    wait_until([&] {
      found = (found + 1) % running_.size();
      return running_.at(found) && must((*this)[found].status()).role == Role::leader;
    });
    return found;
  }

  LaunchedMembers places{{.members = 4}};
  StateMachineFactory machine = [](const auto&) {
    return with_sessions(std::make_unique<CounterMachine>());
  };
  std::function<void(NodeOptions&)> tune;

 private:
  [[nodiscard]] config::MemberOptions flags(std::size_t number) const {
    config::MemberOptions options = places.flags(number, founders_);
    if (number >= founders_) options.initial_join = config::parse_url_list(places.url(0)).value();
    return options;
  }

  std::size_t founders_;
  std::array<std::optional<Service>, 4> running_;
};

}  // namespace raftkit::test
