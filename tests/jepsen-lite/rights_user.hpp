// A client that sends the requests of a restricted user to one member.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include <grpcpp/grpcpp.h>

#include "jepsen-lite/rights_session.hpp"
#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen::rights {

/// It records answers and values in the session. Owner: one thread.
class UserClient {
 public:
  UserClient(const std::string& endpoint, std::size_t member);

  /// Blocks until the answer arrives or, for a watch, until the stream ends.
  void send(RequestKind kind, Session& session);

 private:
  void put(Session& session);
  void txn(Session& session);
  void get(RequestKind kind, Session& session);
  void keep_alive(Session& session);
  void watch(Session& session);
  void record_answer(Session& session,
                     RequestKind kind,
                     Time begin,
                     const grpc::Status& status) const;
  void record_value(Session& session, RequestKind source, const mvccpb::KeyValue& kv) const;

  std::size_t member_;
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  std::unique_ptr<etcdserverpb::Lease::Stub> lease_;
  std::unique_ptr<etcdserverpb::Watch::Stub> watch_;
  bool has_txn_written_ = false;  // every other transaction only reads
};

}  // namespace raftkit::jepsen::rights
