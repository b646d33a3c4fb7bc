// A state machine as a plain class with typed requests, and the Service that runs it.
//
//   struct Add { static constexpr int kNumber = 1; using Answer = long; long amount = 0; };
//   struct Sum { static constexpr int kNumber = 2; using Answer = long; };
//
//   struct Counter {
//     using Requests = std::variant<Add, Sum>;
//     long apply(const Add& add) { return sum += add.amount; }  // a command
//     long answer(const Sum&) const { return sum; }              // a query
//     long sum = 0;                                              // the state
//   };
//
// A handler may take a Context as its second argument. If one takes a Database instead, the state
// is in RocksDB, and the class has no fields. A handler must be deterministic. What a command
// changes counts whatever it answers, and an exception from it stops the replica.
//
// Tier: start.
#pragma once

#include <memory>
#include <utility>
#include <variant>

#include "raftkit/client.hpp"
#include "raftkit/client_call.hpp"
#include "raftkit/service.hpp"
#include "raftkit/typed_client.hpp"

namespace raftkit {

namespace detail {

[[nodiscard]] Result<Service> start_typed(const MachineType& type,
                                          OpenMachine open,
                                          LaunchOptions member,
                                          ServiceOptions options);
[[nodiscard]] Result<Service> start_typed(const MachineType& type,
                                          OpenMachine open,
                                          HostLaunchOptions host,
                                          ServiceOptions options);

}  // namespace detail

/// A running member or host of a typed machine. It has the calls of a Client, and those of a
/// Service that do not take bytes. Thread-safe.
template <class Machine>
class TypedService : public Service, public Client<Machine> {
 public:
  using Client<Machine>::call;
  using Client<Machine>::watch;

 private:
  friend class Service;
  using Service::forward;
  using Service::group_of;
  using Service::propose;
  using Service::propose_in_term;
  using Service::query;

  explicit TypedService(Service running)
      : Service(std::move(running)), Client<Machine>(detail::channel_of(*this), {}) {}
};

template <class Machine, class Options>
Result<TypedService<Machine>> Service::start(Options launch, ServiceOptions options) {
  auto running = detail::start_typed(detail::machine_type<Machine>(),
                                     detail::opener_of<Machine>(),
                                     std::move(launch),
                                     std::move(options));
  if (!running) return std::move(running).error();
  return TypedService<Machine>(*std::move(running));
}

/// Makes the StateMachine of one replica of `Machine`, for the layers below Service.
template <class Machine>
[[nodiscard]] Result<std::unique_ptr<StateMachine>> make_state_machine(
    GroupId group, const StateMachineHome& home, const RocksDbOptions* options = nullptr) {
  return detail::opener_of<Machine>()(detail::machine_type<Machine>(), group, home, options);
}

}  // namespace raftkit
