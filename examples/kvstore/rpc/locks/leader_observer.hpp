// A client that is told who leads in an election.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "proto/election.pb.h"
#include "rpc/locks/local_client.hpp"

namespace kvstore {

/// Sends each leader and what it proclaims; of a client that reads slowly only the last. Owner: the
/// call's thread.
class LeaderObserver : public std::enable_shared_from_this<LeaderObserver> {
 public:
  /// Until stop(), `call` must be there.
  LeaderObserver(LocalClient client, Call& call, std::string name)
      : client_(std::move(client)), call_(call), name_(std::move(name)) {}

  void start() { look(); }
  void on_writable();
  void stop();

 private:
  void look();
  void on_looked(const etcdserverpb::RangeResponse& response);
  /// Returns whether there may be more.
  bool show(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& key);
  void on_event(const Status& status, const etcdserverpb::WatchResponse& response);

  LocalClient client_;
  Call& call_;
  std::string name_;
  std::int64_t shown_revision_ = 0;
  bool has_stopped_ = false;
  bool is_behind_ = false;  // looks again when there is room
  std::unique_ptr<LocalWatch> watch_;
};

}  // namespace kvstore
