// Real hosts in one process, connected by a loopback network. Their executor runs on the test's
// thread, and only while the test waits for something.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <variant>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "raftkit/host.hpp"
#include "raftkit/loopback_transport.hpp"

#include "unit/host/parts.hpp"

namespace raftkit::test {

/// A completion handler whose copies share what it was called with.
template <class Value = std::monostate>
class Reply {
 public:
  void operator()(error_code code, Value value = {}) const {
    *state_ = {true, code, std::move(value)};
  }
  void operator()(Result<Value> result) const {
    result ? (*this)({}, *std::move(result)) : (*this)(result.error().code());
  }
  void operator()(const Result<void>& result) const {
    (*this)(result ? error_code() : result.error().code());
  }

  [[nodiscard]] bool has_come() const { return state_->has_come; }
  [[nodiscard]] error_code code() const { return state_->code; }
  [[nodiscard]] Value& value() const { return state_->value; }

 private:
  struct State {
    bool has_come = false;
    error_code code;
    Value value{};
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

/// Hosts are numbered from 1, and a lower number has a higher rank in every group. A call that
/// waits throws if it has waited for 30 s, or if a step that it takes for granted fails.
class Hosts {
 public:
  using Ids = std::vector<std::uint64_t>;
  using Started = Reply<std::unique_ptr<Node>>;

  explicit Hosts(std::uint64_t count, std::function<void(HostOptions&)> tune = {});
  Hosts(const Hosts&) = delete;
  Hosts(Hosts&&) = delete;
  Hosts& operator=(const Hosts&) = delete;
  Hosts& operator=(Hosts&&) = delete;
  /// Opens all barriers, which the destructors of nodes and hosts would wait for.
  ~Hosts();

  // --- waiting

  /// Runs the executor until the condition holds. Returns false if it does not within 30 s.
  [[nodiscard]] bool until(const std::function<bool()>& condition);
  void await(const std::function<bool()>& condition);
  template <class Value>
  error_code await(const Reply<Value>& reply) {
    await([&reply] { return reply.has_come(); });
    return reply.code();
  }
  /// Waits until each host has had about so many ticks.
  void pass_ticks(int count);

  // --- hosts

  [[nodiscard]] static Member member(std::uint64_t id);
  [[nodiscard]] HostOptions options(std::uint64_t id) const;
  [[nodiscard]] HostParts parts(std::uint64_t id);
  /// Creates the host on its disk. It must not exist.
  void create(std::uint64_t id);
  void stop_host(std::uint64_t id);
  /// Stops and destroys the host, and creates it again with no group running.
  void restart_host(std::uint64_t id);

  // --- groups

  [[nodiscard]] GroupOptions stored(std::uint64_t host) const;
  [[nodiscard]] GroupOptions founder(std::uint64_t host, const Ids& founders) const;
  [[nodiscard]] GroupOptions joiner(std::uint64_t host, NodeId member) const;
  /// Returns a state machine that lives as long as this object.
  [[nodiscard]] TextMachine& new_machine() { return machines_.emplace_back(); }
  /// Starts a replica with a new state machine. On success, node() and machine() return them.
  error_code start(std::uint64_t host, std::uint64_t group, GroupOptions options);
  /// Starts all founders, and waits until they have published themselves.
  void found(std::uint64_t group, const Ids& founders);
  /// Has host `by` add a learner on `host`, starts it there, and returns its member ID.
  NodeId add(std::uint64_t by, std::uint64_t group, std::uint64_t host);
  /// Stops the replica, and keeps its Node.
  void stop(std::uint64_t host, std::uint64_t group);
  error_code erase(std::uint64_t host, std::uint64_t group);
  Reply<ProposeResult> propose(std::uint64_t host, std::uint64_t group, const std::string& command);
  /// Proposes the command, again if it was dropped, and returns the outcome.
  error_code commit(std::uint64_t host, std::uint64_t group, const std::string& command);
  void snapshot(std::uint64_t host, std::uint64_t group);

  // --- parts

  [[nodiscard]] boost::asio::io_context& context() { return context_; }
  [[nodiscard]] LoopbackNetwork& network() { return network_; }
  [[nodiscard]] HostDisk& disk(std::uint64_t id) { return disks_[id]; }
  [[nodiscard]] std::unique_ptr<Host>& host(std::uint64_t id) { return hosts_.at(id); }
  [[nodiscard]] std::unique_ptr<Node>& node(std::uint64_t host, std::uint64_t group) {
    return replicas_.at({host, group}).node;
  }
  [[nodiscard]] TextMachine& machine(std::uint64_t host, std::uint64_t group) {
    return *replicas_.at({host, group}).machine;
  }
  /// Waits until the replica's state is `text`.
  [[nodiscard]] bool reaches(std::uint64_t host, std::uint64_t group, const std::string& text);

  /// Is applied to the options of every replica.
  std::function<void(NodeOptions&)> tune_group = [](NodeOptions&) {};
  /// The hosts that are created while this is set own their replicas.
  decltype(HostParts::state_machine) factory;

 private:
  struct Replica {
    TextMachine* machine = nullptr;
    std::unique_ptr<Node> node;
  };

  std::function<void(HostOptions&)> tune_;
  std::map<std::uint64_t, HostDisk> disks_;
  std::list<TextMachine> machines_;
  boost::asio::io_context context_;
  LoopbackNetwork network_;
  std::map<std::uint64_t, std::unique_ptr<Host>> hosts_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Replica> replicas_;
};

}  // namespace raftkit::test
