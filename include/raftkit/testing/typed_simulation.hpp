// Runs a typed machine in the simulator.
//
// Tier: start.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <variant>

#include "raftkit/detail/channel.hpp"
#include "raftkit/testing/simulation.hpp"

namespace raftkit {

namespace detail {

/// Fills in the options of a simulation for a typed machine. Owner: the simulation's thread.
class TypedWorkload {
 public:
  template <class Seen>
  using Check = std::function<testing::SimComplaint(
      std::string_view request, std::string_view answer, const Seen&)>;

  TypedWorkload(testing::SimulationOptions& options,
                const MachineType& type,
                std::function<TypedCall(const testing::SimCall&)> command);

  void set_queries(testing::SimulationOptions& options,
                   std::function<TypedCall(std::uint64_t)> query);
  void set_previous(testing::SimulationOptions& options, const MachineType& previous);
  void add_check(std::uint32_t number, Check<testing::SimAnswer> check);
  void add_check(std::uint32_t number, Check<testing::SimRead> check);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace detail

namespace testing {

/// The options with which simulate() and shrink() run `Machine`. They turn on sessions, and compare
/// the states of all replicas. The rows of a Database stay in memory. The simulator chooses the
/// group of each request, and ignores its shard key. Copies share the checks.
///
///     const testing::Simulation<Counter> counting([](const testing::SimCall&) { return Add{2}; });
///     if (const auto run = testing::simulate(counting); run.failure) std::cerr << *run.failure;
template <class Machine>
class Simulation : public SimulationOptions {
 public:
  /// One of the machine's requests.
  using Request = Machine::Requests;

  /// `make` returns the command that a client sends next. It must be valid.
  explicit Simulation(std::function<Request(const SimCall&)> make)
      : workload_(*this,
                  raftkit::detail::machine_type<Machine>(),
                  [make = std::move(make)](const SimCall& call) { return encode(make(call)); }) {}

  /// Lets the clients also send the queries that `make` returns, which may depend only on the
  /// number.
  void queries(std::function<Request(std::uint64_t)> make) {
    workload_.set_queries(
        *this, [make = std::move(make)](std::uint64_t number) { return encode(make(number)); });
  }

  /// Calls `judge` for each answer that a client gets to a request of the type `Sent`. It takes the
  /// request, the answer unless that is void, and the SimAnswer of a command or the SimRead of a
  /// query. It returns a SimComplaint.
  template <class Sent, class Judge>
  void check(Judge judge) {
    using Seen = std::conditional_t<raftkit::detail::IsQuery<Machine, Sent>, SimRead, SimAnswer>;
    const raftkit::detail::TypedWorkload::Check<Seen> decoding =
        [judge = std::move(judge)](std::string_view request,
                                   std::string_view answer,
                                   const Seen& seen) mutable -> SimComplaint {
      const Sent sent = *Codec<Sent>::decode(request, UnknownFields::refuse);
      if constexpr (std::is_void_v<AnswerOf<Sent>>) {
        return judge(sent, seen);
      } else {
        return judge(sent, *Codec<AnswerOf<Sent>>::decode(answer, UnknownFields::skip), seen);
      }
    };
    workload_.add_check(raftkit::detail::number_of_request<Sent>(), decoding);
  }

  /// Begins the run on the machine of the release that you have deployed, which is then upgraded
  /// and rolled back. The run fails at once if `Machine` has forgotten a version.
  template <class Previous>
  void upgrade_from() {
    workload_.set_previous(*this, raftkit::detail::machine_type<Previous>());
  }

  /// Runs `count` groups on hosts that place them, and that join, retire and die.
  void place(std::size_t count) {
    groups = count;
    owned = placed = true;
  }

 private:
  static raftkit::detail::TypedCall encode(const Request& request) {
    const auto of = []<class Held>(const Held& held) {
      FieldLevel all;
      std::string body = Codec<Held>::encode(held, all);
      return raftkit::detail::TypedCall{&raftkit::detail::kRequestType<Machine, Held>,
                                        std::move(body),
                                        all.highest(),
                                        UINT32_MAX};
    };
    return std::visit(of, request);
  }

  raftkit::detail::TypedWorkload workload_;
};

}  // namespace testing

}  // namespace raftkit
