// A single-member cluster that commits at once, with its services, all on the test's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "../kvstore/machine.hpp"
#include "maintenance/maintenance_service.hpp"
#include "maintenance/quarantine.hpp"
#include "rpc/auth/access_guard.hpp"
#include "rpc/auth/auth_service.hpp"
#include "rpc/cluster_service.hpp"
#include "rpc/kv/kv_service.hpp"
#include "rpc/kv/watch_service.hpp"
#include "rpc/leases/lease_checkpointer.hpp"
#include "rpc/leases/lease_expiry.hpp"
#include "rpc/leases/lease_service.hpp"
#include "rpc/locks/election_service.hpp"
#include "rpc/locks/lock_service.hpp"
#include "rpc/required_leader.hpp"

namespace kvstore::test {

/// The client's side of a call, which the test can cancel.
template <class Response>
class Asked final : public Call {
 public:
  Asked(Executor executor, const ClientInfo& client)
      : Call(std::move(executor), std::make_shared<const ClientInfo>(client)) {}

  [[nodiscard]] std::string_view metadata(std::string_view name) const override {
    if (name == "token") return token;
    return requires_leader && name == "hasleader" ? "true" : "";
  }
  void send(const google::protobuf::MessageLite& message) override {
    responses.emplace_back().CheckTypeAndMergeFrom(message);
  }
  void send(std::string_view message, std::shared_ptr<const void> /*owner*/) override {
    if (!responses.emplace_back().ParseFromArray(message.data(), static_cast<int>(message.size())))
      throw std::runtime_error("a service has sent a response that does not parse");
  }
  void finish(Status how) override { status = std::move(how); }
  void send_piece(const raftkit::Bytes& piece) override {
    if (is_stalled) unread.push_back(piece);
    Call::send_piece(piece);
  }
  [[nodiscard]] std::size_t waiting_bytes() const override {
    std::size_t bytes = 0;
    for (const raftkit::Bytes& piece : unread)
      bytes += piece.size();
    return bytes;
  }

  void read_on() {
    is_stalled = false;
    read_and_stall();
  }
  /// Reads only the pieces that have come so far.
  void read_and_stall() {
    unread.clear();
    set_writable();
  }

  void go_away() {
    handler.reset();
    set_over();
  }

  bool requires_leader = false;
  bool is_stalled = false;  ///< Pieces stay unread until read_on().
  std::vector<raftkit::Bytes> unread;
  std::string token;
  std::vector<Response> responses;
  std::optional<Status> status;  // as soon as it has ended
  std::unique_ptr<StreamHandler> handler;
};

/// The server's clock advances only when the test calls advance().
class LoneServer : private Replica {
 public:
  explicit LoneServer(const Readers::Limits& limits = {})
      : readers_(std::make_shared<Readers>(limits)) {
    (*machine).defer_responses_above(2 * Readers::kSmallBytes);
    now.id = raftkit::NodeId{1};
    now.leader = now.id;
    now.role = raftkit::Role::leader;
    now.published = true;
    now.membership = std::make_shared<const raftkit::Membership>();
    elect_again();
    add_kv_methods(methods_, context_);
    add_watch_methods(methods_, context_, dispatcher_);
    add_lease_methods(methods_, context_, lease_keeper_);
    add_cluster_methods(methods_, context_);
    add_maintenance_methods(methods_, context_);
    add_lock_methods(methods_, context_);
    add_election_methods(methods_, context_);
    add_auth_methods(methods_, context_, io_.get_executor());
    required_leader.guard(methods_);
    quarantine.guard(methods_);
    access_guard.guard(methods_);
  }
  LoneServer(const LoneServer&) = delete;
  LoneServer& operator=(const LoneServer&) = delete;
  LoneServer(LoneServer&&) = delete;
  LoneServer& operator=(LoneServer&&) = delete;
  /// A read that the test has not waited for still uses the members.
  ~LoneServer() override {
    readers_->stop();
    readers_->join();
  }

  /// Makes the member the leader of the next term.
  void elect_again() {
    ++now.term.value;
    machine.set_term(now.term.value);
    lessor_->lead(now.term);
    checkpointer.on_status(now);
  }

  template <class Response, class Request>
  std::shared_ptr<Asked<Response>> ask(const std::string& path, const Request& request) {
    auto asked = std::make_shared<Asked<Response>>(io_.get_executor(), client);
    asked->token = token;
    asked->requires_leader = requires_leader;
    const Method& method = *methods_.find(path);
    const std::string message = request.SerializeAsString();
    if (method.open) {
      asked->handler = method.open(*asked);
      if (asked->handler != nullptr) asked->handler->receive(message);
    } else {
      method.answer(asked, message);
    }
    return asked;
  }
  /// Runs pending work until `condition` holds.
  void run_until(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (!condition()) {
      if (std::chrono::steady_clock::now() > deadline) throw std::runtime_error("it never happens");
      io_.run_one_for(std::chrono::milliseconds(100));
    }
  }
  void finish_handlers() { io_.poll(); }
  void run_one_handler() { io_.run_one(); }
  /// Runs until the call has finished, and returns its only response.
  template <class Response>
  Response wait_for(const std::shared_ptr<Asked<Response>>& asked) {
    run_until([&] { return asked->status.has_value(); });
    if (!asked->status->is_ok()) throw std::runtime_error(asked->status->text);
    return asked->responses.at(0);
  }
  /// Runs until the call has finished, and returns why it was refused.
  template <class Response>
  Status refusal_of(const std::shared_ptr<Asked<Response>>& asked) {
    run_until([&] { return asked->status.has_value(); });
    return *asked->status;
  }
  /// Grants the lease `id` unless it exists, for a client that brings its own lease.
  void provide_lease(std::int64_t id) {
    if (mvcc::find_lease(*machine.view(), id).value()) return;
    LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(60);
    (void)wait_for(
        ask<etcdserverpb::LeaseGrantResponse>("/etcdserverpb.Lease/LeaseGrant", request));
  }
  /// Advances the clock, and revokes the leases that have expired by then.
  void advance(std::chrono::seconds time) {
    now_ += time;
    lease_expiry_.check();
  }
  [[nodiscard]] std::size_t watch_count() const { return dispatcher_.counters().watchers; }

  [[nodiscard]] const ServiceContext& context() const { return context_; }
  [[nodiscard]] ServiceContext& context() { return context_; }
  [[nodiscard]] Methods& methods() { return methods_; }

  Machine machine;
  raftkit::NodeStatus now;
  bool requires_leader = false;            ///< Applies to calls that start from now on.
  std::string token;                       ///< The same.
  ClientInfo client = {"a client"};        ///< The same.
  std::vector<raftkit::NodeId> transfers;  ///< The targets of its leadership transfers.
  /// The results of all future read rounds and proposals.
  raftkit::error_code read_failure;
  raftkit::error_code write_failure;
  int failed_writes = 0;
  /// If set, it runs once before the next proposal is applied, or the next read round completes.
  std::function<void()> before_next_proposal;
  std::function<void()> before_next_round;
  int proposals = 0;

 private:
  void propose(raftkit::Bytes bytes, ProposeDone done) override {
    if (write_failure) {
      ++failed_writes;
      return done(write_failure, {});
    }
    if (const auto first = std::exchange(before_next_proposal, nullptr)) first();
    ++proposals;
    Command command;
    if (!parse(bytes.span(), command)) throw std::runtime_error("not a command");
    const auto result = machine.apply({command}).front();
    done({}, {raftkit::Index{1}, result});
  }
  void read_index(ReadDone done) override {
    if (const auto first = std::exchange(before_next_round, nullptr)) first();
    done(read_failure);
  }
  void change_membership(raftkit::MembershipChange /*change*/, ChangeDone done) override {
    ++failed_writes;
    done(write_failure, now.membership);
  }
  void transfer_leadership(raftkit::NodeId target, TransferDone done) override {
    transfers.push_back(target);
    done({});
  }
  [[nodiscard]] raftkit::NodeStatus status() const override { return now; }

  watch::DispatcherOptions dispatcher_options() {
    watch::DispatcherOptions options;
    options.complete = [](etcdserverpb::ResponseHeader&) {};
    options.run = [this](std::function<void()> read) { boost::asio::post(io_, std::move(read)); };
    return options;
  }

  lease::LessorOptions lessor_options() {
    lease::LessorOptions options;
    options.now = [this] { return now_; };
    return options;
  }

  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      io_.get_executor()};
  std::shared_ptr<Readers> readers_;
  ServiceContext context_{*this, *machine, *readers_, "3.4.23"};
  watch::Dispatcher dispatcher_{*machine, dispatcher_options()};
  // Far ahead, so that no timer of lease_expiry_ ends: advance() does its work.
  lease::Clock::time_point now_ = lease::Clock::now() + std::chrono::hours(1000);
  std::shared_ptr<lease::Lessor> lessor_ = lease::Lessor::open(*machine, lessor_options()).value();
  LeaseKeeper lease_keeper_{io_,
                            *this,
                            lessor_,
                            {.timeout = std::chrono::milliseconds(100),
                             .election_timeout = std::chrono::hours(1),
                             .remove_checkpoint = [this](auto... arguments) {
                               checkpointer.remove(std::move(arguments)...);
                             }}};
  LeaseExpiry lease_expiry_{io_, context_, lessor_};
  Methods methods_;

 public:
  RequiredLeader required_leader{context_};
  Quarantine quarantine{context_};
  AccessGuard access_guard{context_};
  LeaseCheckpointer checkpointer{io_, context_, lessor_};
};

}  // namespace kvstore::test
