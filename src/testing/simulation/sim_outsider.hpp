// A simulated process outside the cluster, which calls one group through the hosts' client ports.
#pragma once

#include <map>
#include <memory>

#include "client/gateway.hpp"
#include "client/remote.hpp"
#include "testing/simulation/hosts/sim_system.hpp"

namespace raftkit::testing {

class SimHost;
class SimWorld;

/// It is given the URLs of the first hosts. Its network delays requests, also until their sender
/// has repeated them, and loses responses. Owner: the simulation.
class SimOutsider final : public client::Network, public std::enable_shared_from_this<SimOutsider> {
 public:
  SimOutsider(SimWorld& world, GroupId group);
  SimOutsider(const SimOutsider&) = delete;
  SimOutsider(SimOutsider&&) = delete;
  SimOutsider& operator=(const SimOutsider&) = delete;
  SimOutsider& operator=(SimOutsider&&) = delete;
  ~SimOutsider() override { system_.clear(); }

  [[nodiscard]] client::Remote& remote() { return remote_; }

  void post(const std::string& url,
            const Bytes& body,
            std::chrono::milliseconds timeout,
            Lane lane,
            OnResponse done) override;
  void after(std::chrono::milliseconds pause, std::function<void()> then) override;
  [[nodiscard]] std::chrono::steady_clock::time_point now() const override {
    return std::chrono::steady_clock::time_point(clock_.now());
  }
  [[nodiscard]] boost::asio::any_io_executor executor() override { return executor_of(system_); }

 private:
  class HostBackend;

  [[nodiscard]] SimTime draw_delay();
  void deliver(NodeId id, const Bytes& body, std::uint64_t number);
  void serve(SimHost& host, const Bytes& body, std::uint64_t number);
  void end(std::uint64_t number, Result<Bytes> response);

  SimWorld& world_;
  GroupId group_;
  SimLocalClock clock_;
  SimSystem system_;
  std::map<std::pair<NodeId, const raftkit::detail::MachineType*>, std::shared_ptr<client::Gateway>>
      gateways_;
  client::Remote remote_;
  std::map<std::uint64_t, OnResponse> requests_;
  std::uint64_t last_request_ = 0;
};

}  // namespace raftkit::testing
