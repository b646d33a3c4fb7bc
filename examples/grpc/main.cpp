// A member whose only port is a gRPC server. It adds its name to a replicated list, and prints the
// list. It takes etcd's flags, and serves gRPC at --listen-peer-urls.
#include <chrono>
#include <iostream>
#include <memory>
#include <string>

#include "raftkit/program.hpp"

#include "grpc_tunnel.hpp"

namespace {

class GuestBook final : public raftkit::StateMachine {
 public:
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId /*last*/,
             std::span<raftkit::Bytes> /*results*/) override {
    for (const raftkit::Command& command : commands)
      std::cout << command.payload.view() << " was here" << std::endl;
  }
};

void sign(raftkit::Node& node, const std::string& name) {
  node.async_propose(
      raftkit::Bytes::copy_of(name),
      [&node, name](raftkit::error_code failed, const auto& /*result*/) {
        if (failed == raftkit::Errc::no_leader || failed == raftkit::Errc::proposal_dropped)
          sign(node, name);
      });
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception from Asio should end the program
int main(int argc, char** argv) {
  raftkit::LaunchOptions options;
  raftkit::config::OptionTable table(
      {.name = "grpc_member", .version_text = "grpc_member 1\n", .has_backup_options = false});
  raftkit::config::add_member_options(table, options.member);
  const auto start = raftkit::start_program(table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;

  const auto tunnel =
      std::make_shared<grpc_example::GrpcTunnel>(grpc::InsecureChannelCredentials());
  const std::string url = options.member.listen_peer_urls.front().text();
  grpc::EnableDefaultHealthCheckService(true);  // It stands for the application's own services.
  grpc::ServerBuilder builder;
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);  // Else two members could share a port.
  builder.AddListeningPort(url.substr(url.rfind('/') + 1), grpc::InsecureServerCredentials());
  tunnel->add_to(builder);
  const auto server = builder.BuildAndStart();
  if (server == nullptr)
    return raftkit::report(*start.log,
                           {raftkit::Errc::address_unavailable, "cannot listen on " + url});

  options.tunnel = tunnel;
  options.log_sink = start.log;
  options.state_machine = [](const auto& /*home*/) { return std::make_unique<GuestBook>(); };
  boost::asio::io_context io;
  const auto member = raftkit::launch(io.get_executor(), options);
  if (!member) return raftkit::report(*start.log, member.error());
  sign((*member)->node(), options.member.name);
  const int status = raftkit::run_until_signal(io, **member);
  server->Shutdown(std::chrono::system_clock::now());
  return status;
}
