// What the protobuf library writes about a client's request.
#include "process/protobuf_log.hpp"

#include <memory>

#include <catch2/catch.hpp>

#include "proto/rpc.pb.h"
#include "support/log_lines.hpp"

namespace kvstore::test {

TEST_CASE("Protobuf's complaint about invalid UTF-8 goes to the server's log",
          "[kvstore][server]") {
  const auto lines = std::make_shared<raftkit::test::Lines>();
  const ProtobufLog redirected(lines);
  etcdserverpb::MemberAddRequest request;
  CHECK_FALSE(request.ParseFromString("\n\1\374"));
  CHECK(lines->contain("protobuf: the protobuf library reports a problem"));
}

}  // namespace kvstore::test
