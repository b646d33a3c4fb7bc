#include "grpc_tunnel.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <string_view>
#include <sys/socket.h>
#include <thread>
#include <unistd.h>

#include <boost/asio/error.hpp>

namespace grpc_example {

namespace {

constexpr int kPingMilliseconds = 10'000;

void send_all(int socket, std::string_view data) {
  while (!data.empty()) {
    const ssize_t sent = send(socket, data.data(), data.size(), MSG_NOSIGNAL);
    if (sent <= 0) return static_cast<void>(shutdown(socket, SHUT_RDWR));
    data.remove_prefix(static_cast<std::size_t>(sent));
  }
}

/// Gives raftkit one end of a socket pair, and copies between the other end and `stream` until
/// either closes.
template <class Stream>
void relay(Stream& stream, const raftkit::Tunnel::AcceptHandler& hand_over) {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
    return static_cast<void>(stream.Write({}));
  hand_over(ends[0]);
  const int socket = ends[1];
  std::thread sender([&] {
    std::array<char, 65'536> buffer{};
    Chunk chunk;
    do {
      const ssize_t size = recv(socket, buffer.data(), buffer.size(), 0);
      chunk.set_data(buffer.data(), size > 0 ? static_cast<std::size_t>(size) : 0);
    } while (stream.Write(chunk) && !chunk.data().empty());
  });
  for (Chunk chunk; stream.Read(&chunk) && !chunk.data().empty();)
    send_all(socket, chunk.data());
  shutdown(socket, SHUT_RDWR);
  sender.join();
  close(socket);
}

}  // namespace

GrpcTunnel::~GrpcTunnel() {
  for (Outgoing& each : outgoing_)
    each.context.TryCancel();
}

void GrpcTunnel::add_to(grpc::ServerBuilder& builder) {
  builder.RegisterService(this);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kPingMilliseconds);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kPingMilliseconds / 2);
}

void GrpcTunnel::listen(AcceptHandler accept) {
  const std::lock_guard lock(mutex_);
  accept_ = std::move(accept);
}

/// Whoever gets past this point can act as a member. A real service checks
/// `context->auth_context()` here.
grpc::Status GrpcTunnel::Connect(grpc::ServerContext* /*context*/,
                                 grpc::ServerReaderWriter<Chunk, Chunk>* stream) {
  std::unique_lock lock(mutex_);
  const AcceptHandler accept = accept_;
  lock.unlock();
  if (!accept) return {grpc::NOT_FOUND, "no member is running here"};
  if (stream->Write({})) relay(*stream, accept);
  return grpc::Status::OK;
}

void GrpcTunnel::dial(const std::string& address, DialHandler done) {
  const std::lock_guard lock(mutex_);
  outgoing_.remove_if([](const Outgoing& each) {
    return each.thread.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  Outgoing& next = outgoing_.emplace_back();
  next.thread = std::async(std::launch::async,
                           [this, address, &context = next.context, done = std::move(done)] {
                             call(address, context, done);
                           });
}

void GrpcTunnel::call(const std::string& address,
                      grpc::ClientContext& context,
                      const DialHandler& done) const {
  // On a shared channel, gRPC would add its own backoff, and heartbeats would wait behind
  // snapshots.
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kPingMilliseconds);
  const auto stub =
      RaftTunnel::NewStub(grpc::CreateCustomChannel(address, credentials_, arguments));
  const auto stream = stub->Connect(&context);
  Chunk greeting;
  const bool is_accepted = stream->Read(&greeting);
  if (is_accepted) relay(*stream, [&done](int socket) { done({}, socket); });
  const grpc::Status status = stream->Finish();
  if (is_accepted) return;
  // gRPC tells a refused connection from a lost one only in its message.
  const bool is_gone = status.error_code() == grpc::NOT_FOUND ||
                       status.error_message().find("refused") != std::string::npos;
  done(is_gone ? boost::asio::error::connection_refused : boost::asio::error::host_unreachable, -1);
}

}  // namespace grpc_example
