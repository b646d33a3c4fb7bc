// Runs the conformance suite of transports over GrpcTunnel.
#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include "raftkit/tcp_transport.hpp"
#include "raftkit/testing/transport_conformance.hpp"

#include "grpc_tunnel.hpp"

namespace {

class GrpcNode final : public raftkit::testing::TransportNode {
 public:
  /// If `port` is 0, it is set to a free one.
  explicit GrpcNode(int& port) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort(
        "127.0.0.1:" + std::to_string(port), grpc::InsecureServerCredentials(), &port);
    tunnel_->add_to(builder);
    server_ = builder.BuildAndStart();
    if (server_ == nullptr) throw std::runtime_error("the gRPC server cannot listen");
    url_ = "http://127.0.0.1:" + std::to_string(port);
    raftkit::TcpTransportOptions options;
    options.tunnel = tunnel_;
    options.snapshot_resume_timeout = std::chrono::milliseconds(300);
    transport_ = raftkit::make_tcp_transport(io_.get_executor(), options, raftkit::null_log_sink());
    thread_ = std::thread([this, guard = boost::asio::make_work_guard(io_)] { io_.run(); });
  }
  GrpcNode(const GrpcNode&) = delete;
  GrpcNode(GrpcNode&&) = delete;
  GrpcNode& operator=(const GrpcNode&) = delete;
  GrpcNode& operator=(GrpcNode&&) = delete;
  ~GrpcNode() override {
    io_.stop();
    thread_.join();
    transport_.reset();
    server_->Shutdown(std::chrono::system_clock::now());
  }

  raftkit::Transport& transport() override { return *transport_; }
  void post(std::function<void()> task) override { boost::asio::post(io_, std::move(task)); }
  std::vector<std::string> peer_urls() override { return {url_}; }

 private:
  std::shared_ptr<grpc_example::GrpcTunnel> tunnel_ =
      std::make_shared<grpc_example::GrpcTunnel>(grpc::InsecureChannelCredentials());
  std::unique_ptr<grpc::Server> server_;
  std::string url_;
  boost::asio::io_context io_;
  std::unique_ptr<raftkit::Transport> transport_;
  std::thread thread_;
};

class GrpcNetwork final : public raftkit::testing::TransportNetwork {
 public:
  std::unique_ptr<raftkit::testing::TransportNode> make_node(raftkit::NodeId node) override {
    return std::make_unique<GrpcNode>(ports_[node]);
  }

 private:
  std::map<raftkit::NodeId, int> ports_;
};

}  // namespace

int main() {
  grpc_init();  // Otherwise gRPC would shut down after each case.
  int status = 0;
  for (const std::string& name : raftkit::testing::transport_case_names()) {
    const auto result =
        raftkit::testing::run_transport_case(name, [] { return std::make_unique<GrpcNetwork>(); });
    std::cout << (result.passed ? "ok: " : "FAILED: ") << name << ' ' << result.what << std::endl;
    if (!result.passed) status = 1;
  }
  return status;
}
