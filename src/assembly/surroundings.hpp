// The start of a member or a host in a simulation.
#pragma once

#include <functional>
#include <memory>

#include "raftkit/launch_host.hpp"

#include "assembly/start_port.hpp"
#include "base/heritage.hpp"

namespace raftkit::assembly {

/// It stands in for the network, the clock and the random numbers of a process.
struct Surroundings {
  std::shared_ptr<StartPort> port;
  std::function<std::unique_ptr<Transport>(const base::Heritage&)> transport;
};

/// These work as launch() and launch_host(), and open no socket. `executor` must be a
/// runtime::SimulatedExecutor.
[[nodiscard]] Result<std::unique_ptr<Instance>> launch_in(Surroundings around,
                                                          boost::asio::any_io_executor executor,
                                                          LaunchOptions options);
[[nodiscard]] Result<std::unique_ptr<HostInstance>> launch_in(Surroundings around,
                                                              boost::asio::any_io_executor executor,
                                                              HostLaunchOptions options);

}  // namespace raftkit::assembly
