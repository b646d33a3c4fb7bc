// Carries raftkit's connections as gRPC streams, on the application's server and with its
// credentials.
#pragma once

#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <tunnel.grpc.pb.h>
#include <utility>

#include <grpcpp/grpcpp.h>

#include "raftkit/tunnel.hpp"

namespace grpc_example {

/// Each connection has a socket pair, and one thread for each direction. Stop the node first, then
/// shut the server down with a deadline, and destroy this object last. Thread-safe.
class GrpcTunnel final : public raftkit::Tunnel, public RaftTunnel::Service {
 public:
  explicit GrpcTunnel(std::shared_ptr<grpc::ChannelCredentials> credentials)
      : credentials_(std::move(credentials)) {}
  GrpcTunnel(const GrpcTunnel&) = delete;
  GrpcTunnel(GrpcTunnel&&) = delete;
  GrpcTunnel& operator=(const GrpcTunnel&) = delete;
  GrpcTunnel& operator=(GrpcTunnel&&) = delete;
  ~GrpcTunnel() override;  // ends the outgoing calls

  /// Registers the service, and the pings that end the streams of a dead peer.
  void add_to(grpc::ServerBuilder& builder);

  void listen(AcceptHandler accept) override;
  void dial(const std::string& address, DialHandler done) override;

 private:
  struct Outgoing {
    grpc::ClientContext context;
    std::future<void> thread;
  };

  grpc::Status Connect(grpc::ServerContext* context,
                       grpc::ServerReaderWriter<Chunk, Chunk>* stream) override;
  void call(const std::string& address,
            grpc::ClientContext& context,
            const DialHandler& done) const;

  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  std::mutex mutex_;  // guards what follows
  AcceptHandler accept_;
  std::list<Outgoing> outgoing_;
};

}  // namespace grpc_example
