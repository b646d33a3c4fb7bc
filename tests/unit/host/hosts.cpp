#include "unit/host/hosts.hpp"

#include <chrono>
#include <stdexcept>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/steady_timer.hpp>

namespace raftkit::test {

namespace {

constexpr std::chrono::milliseconds kHostHeartbeat{5};

void throw_on(error_code code) {
  if (code) throw std::runtime_error(code.message());
}

}  // namespace

Hosts::Hosts(std::uint64_t count, std::function<void(HostOptions&)> tune) : tune_(std::move(tune)) {
  for (std::uint64_t id = 1; id <= count; ++id)
    create(id);
}

Hosts::~Hosts() {
  for (TextMachine& machine : machines_)
    machine.barrier.open();
  for (auto& [id, disk] : disks_) {
    disk.writes.open();
    disk.snapshots.open();
  }
}

// --- waiting

bool Hosts::until(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  const auto guard = boost::asio::make_work_guard(context_);
  context_.restart();
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    context_.run_one_for(kHostHeartbeat);
  }
  return true;
}

void Hosts::await(const std::function<bool()>& condition) {
  if (!until(condition)) throw std::runtime_error("what the test waits for does not happen");
}

void Hosts::pass_ticks(int count) {
  for (; count > 0; --count) {
    const Reply<> expired;
    boost::asio::steady_timer timer(context_, kHostHeartbeat);
    timer.async_wait([expired](error_code code) { expired(code); });
    await(expired);
  }
}

// --- hosts

Member Hosts::member(std::uint64_t id) {
  const std::string name = "host" + std::to_string(id);
  return {NodeId{id}, name, {"http://" + name + ".invalid:2380"}, StoreId{100 + id}};
}

HostOptions Hosts::options(std::uint64_t id) const {
  HostOptions options{.cluster = ClusterId{7}, .self = member(id)};
  options.heartbeat_interval = kHostHeartbeat;
  options.election_timeout = 100 * kHostHeartbeat;
  options.balance_leaders = false;
  options.rank = [](GroupId, NodeId host) { return 100 - host.value; };
  if (tune_) tune_(options);
  return options;
}

HostParts Hosts::parts(std::uint64_t id) {
  return {open_log(disk(id)), open_stores(disk(id)), [this](boost::asio::any_io_executor strand) {
            return network_.make_transport(std::move(strand));
          }};
}

void Hosts::create(std::uint64_t id) {
  HostParts given = parts(id);
  given.state_machine = factory;
  given.tune_group = [this](GroupId, NodeOptions& node) { tune_group(node); };
  auto host = Host::create(context_.get_executor(), options(id), std::move(given));
  if (!host) throw std::runtime_error(host.error().message());
  hosts_[id] = *std::move(host);
}

void Hosts::stop_host(std::uint64_t id) {
  const Reply<> stopped;
  host(id)->async_stop(stopped);
  throw_on(await(stopped));
}

void Hosts::restart_host(std::uint64_t id) {
  stop_host(id);
  host(id).reset();
  create(id);
}

// --- groups

GroupOptions Hosts::stored(std::uint64_t host) const {
  GroupOptions options{hosts_.at(host)->node_options()};
  options.node.promote_learners = false;
  options.node.stall_timeout = std::chrono::minutes(1);
  tune_group(options.node);
  return options;
}

GroupOptions Hosts::founder(std::uint64_t host, const Ids& founders) const {
  std::vector<Member> members;
  for (const std::uint64_t id : founders)
    members.push_back(member(id));
  GroupOptions options = stored(host);
  options.node.bootstrap = founding_membership(members);
  return options;
}

GroupOptions Hosts::joiner(std::uint64_t host, NodeId member) const {
  GroupOptions options = stored(host);
  options.node.join = true;
  options.node.self.id = member;
  return options;
}

error_code Hosts::start(std::uint64_t host, std::uint64_t group, GroupOptions options) {
  TextMachine& machine = new_machine();
  const Started started;
  this->host(host)->async_start_group(GroupId{group}, std::move(options), machine, started);
  if (const error_code failed = await(started)) return failed;
  replicas_[{host, group}] = {&machine, std::move(started.value())};
  return {};
}

void Hosts::found(std::uint64_t group, const Ids& founders) {
  for (const std::uint64_t id : founders)
    throw_on(start(id, group, founder(id, founders)));
  for (const std::uint64_t id : founders)
    await([&] { return node(id, group)->status().published; });
}

NodeId Hosts::add(std::uint64_t by, std::uint64_t group, std::uint64_t host) {
  const Reply<NodeId> added;
  node(by, group)->async_add_learner(member(host), added);
  throw_on(await(added));
  throw_on(start(host, group, joiner(host, added.value())));
  return added.value();
}

void Hosts::stop(std::uint64_t host, std::uint64_t group) {
  const Reply<> stopped;
  node(host, group)->async_stop(stopped);
  throw_on(await(stopped));
}

error_code Hosts::erase(std::uint64_t host, std::uint64_t group) {
  const Reply<> erased;
  this->host(host)->async_erase_group(GroupId{group}, erased);
  return await(erased);
}

Reply<ProposeResult> Hosts::propose(std::uint64_t host,
                                    std::uint64_t group,
                                    const std::string& command) {
  Reply<ProposeResult> reply;
  node(host, group)->async_propose(Bytes::copy_of(command), reply);
  return reply;
}

error_code Hosts::commit(std::uint64_t host, std::uint64_t group, const std::string& command) {
  error_code code = Errc::proposal_dropped;
  for (int attempt = 0; attempt < 100 && code == Errc::proposal_dropped; ++attempt)
    code = await(propose(host, group, command));
  return code;
}

void Hosts::snapshot(std::uint64_t host, std::uint64_t group) {
  const Reply<Index> saved;
  node(host, group)->async_snapshot(saved);
  throw_on(await(saved));
}

bool Hosts::reaches(std::uint64_t host, std::uint64_t group, const std::string& text) {
  return until([&] { return machine(host, group).text() == text; });
}

}  // namespace raftkit::test
