// kvstore's services with a real store and a scripted cluster.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <grpcpp/grpcpp.h>

#include "../kvstore/machine.hpp"
#include "grpc/connections.hpp"
#include "maintenance/maintenance_service.hpp"
#include "proto/rpc.grpc.pb.h"
#include "rpc/cluster_service.hpp"
#include "rpc/kv/kv_service.hpp"

namespace kvstore::test {

/// Queues each request until the test answers it. Thread-safe.
class ScriptedReplica final : public Replica {
 public:
  struct Proposal {
    raftkit::Bytes command;
    ProposeDone done;
  };

  ScriptedReplica() {
    status_.id = raftkit::NodeId{1};
    status_.leader = raftkit::NodeId{2};
    status_.membership = std::make_shared<const raftkit::Membership>();
  }

  void propose(raftkit::Bytes command, ProposeDone done) override {
    change([&] { proposals_.push_back({std::move(command), std::move(done)}); });
  }
  void read_index(ReadDone done) override {
    change([&] { reads_.push_back(std::move(done)); });
  }
  void transfer_leadership(raftkit::NodeId target, TransferDone done) override {
    change([&] { transferred_to_ = target; });
    done({});
  }
  [[nodiscard]] raftkit::NodeStatus status() const override {
    const std::lock_guard lock(mutex_);
    return status_;
  }
  [[nodiscard]] raftkit::NodeId transferred_to() const {
    const std::lock_guard lock(mutex_);
    return transferred_to_;
  }

  void set(const std::function<void(raftkit::NodeStatus&)>& what) {
    change([&] { what(status_); });
  }
  /// These wait for the services' next request. They throw if the client was answered without one.
  [[nodiscard]] Proposal next_proposal() { return next(proposals_); }
  [[nodiscard]] ReadDone next_read() { return next(reads_); }
  void client_asks() {
    change([&] { is_answered_ = false; });
  }
  void client_was_answered() {
    change([&] { is_answered_ = true; });
  }

 private:
  template <class Change>
  void change(Change change) {
    {
      const std::lock_guard lock(mutex_);
      change();
    }
    changed_.notify_all();
  }
  template <class Asked>
  Asked next(std::deque<Asked>& queue) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return !queue.empty() || is_answered_; });
    if (queue.empty()) throw std::runtime_error("answered without asking the cluster");
    Asked first = std::move(queue.front());
    queue.pop_front();
    return first;
  }

  mutable std::mutex mutex_;
  std::condition_variable changed_;
  raftkit::NodeStatus status_;
  raftkit::NodeId transferred_to_{0};
  std::deque<Proposal> proposals_;
  std::deque<ReadDone> reads_;
  bool is_answered_ = false;
};

/// The outcome of a call, as the client sees it.
template <class Response>
struct Reply {
  grpc::Status status;
  Response response;
};

using Metadata = std::map<std::string, std::string>;

/// A port on this host, served on a thread of its own.
class Port {
 public:
  explicit Port(const Methods& methods) : clients_(io_, methods) {
    accept();
    thread_ = std::thread([this] { io_.run(); });
  }
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;
  Port(Port&&) = delete;
  Port& operator=(Port&&) = delete;
  ~Port() {
    io_.stop();
    thread_.join();
  }

  [[nodiscard]] std::string address() const {
    return "127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port());
  }

 private:
  void accept() {
    acceptor_.async_accept(
        [this](boost::system::error_code code, boost::asio::ip::tcp::socket socket) {
          if (!code) clients_.serve(std::move(socket));
          accept();
        });
  }

  boost::asio::io_context io_{1};
  boost::asio::ip::tcp::acceptor acceptor_{
      io_, boost::asio::ip::tcp::endpoint(boost::asio::ip::address_v4::loopback(), 0)};
  http2::Connections clients_;
  std::thread thread_;
};

/// Serves gRPC's own client. One call at a time.
class Member {
 public:
  explicit Member(KvStateMachine& machine, std::size_t max_txn_operations = 128)
      : context_{replica, machine, *readers_, "3.4.23", max_txn_operations} {
    add_kv_methods(methods_, context_);
    add_cluster_methods(methods_, context_);
    add_maintenance_methods(methods_, context_);
    port_ = std::make_unique<Port>(methods_);
    const auto channel = grpc::CreateChannel(port_->address(), grpc::InsecureChannelCredentials());
    kv = etcdserverpb::KV::NewStub(channel);
    cluster = etcdserverpb::Cluster::NewStub(channel);
    maintenance = etcdserverpb::Maintenance::NewStub(channel);
  }

  /// Before the first call.
  void set_quota(std::uint64_t bytes) { context_.quota = std::make_shared<Quota>(bytes); }

  /// `member.call<RangeResponse>(*member.kv, &KV::Stub::Range, request)`: the reply is there when
  /// the future is.
  template <class Response, class Stub, class Request>
  std::future<Reply<Response>> call(Stub& stub,
                                    grpc::Status (Stub::*method)(grpc::ClientContext*,
                                                                 const Request&,
                                                                 Response*),
                                    const Request& request,
                                    const Metadata& metadata = {}) {
    replica.client_asks();
    return std::async(std::launch::async, [=, this, &stub] {
      grpc::ClientContext context;
      for (const auto& [name, value] : metadata)
        context.AddMetadata(name, value);
      Reply<Response> reply;
      reply.status = (stub.*method)(&context, request, &reply.response);
      replica.client_was_answered();
      return reply;
    });
  }
  auto range(const RangeRequest& request, const Metadata& metadata = {}) {
    return call<RangeResponse>(*kv, &etcdserverpb::KV::Stub::Range, request, metadata);
  }
  auto put(const PutRequest& request) {
    return call<PutResponse>(*kv, &etcdserverpb::KV::Stub::Put, request);
  }
  auto txn(const TxnRequest& request) {
    return call<TxnResponse>(*kv, &etcdserverpb::KV::Stub::Txn, request);
  }

  /// Does what was proposed, as a cluster that agrees at once.
  void carry_out(Machine& machine) {
    const auto proposal = replica.next_proposal();
    Command command;
    if (!parse(proposal.command.span(), command)) throw std::runtime_error("not a command");
    proposal.done({}, {raftkit::Index{1}, machine.apply({command}).front()});
  }

  ScriptedReplica replica;

 private:
  std::shared_ptr<Readers> readers_ = std::make_shared<Readers>(Readers::Limits{});
  ServiceContext context_;
  Methods methods_;
  std::unique_ptr<Port> port_;

 public:
  std::unique_ptr<etcdserverpb::KV::Stub> kv;
  std::unique_ptr<etcdserverpb::Cluster::Stub> cluster;
  std::unique_ptr<etcdserverpb::Maintenance::Stub> maintenance;
};

}  // namespace kvstore::test
