#include "raftkit/program.hpp"

#include "process/protobuf_log.hpp"
#include "server/server.hpp"

namespace kvstore {

int server_main(int argc, char** argv, const ReplicaFactory& make_replica) {
  ServerOptions options;
  const auto table = make_option_table(options);
  const auto start = raftkit::start_program(*table, options.member, argc, argv);
  if (start.exit_status) return *start.exit_status;
  const ProtobufLog protobuf_log(start.log);
  return run_server(options, start.log, make_replica);
}

}  // namespace kvstore
