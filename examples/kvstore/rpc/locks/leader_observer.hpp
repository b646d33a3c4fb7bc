// The stream behind Election.Observe, which reports the leader of an election.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "proto/election.pb.h"
#include "rpc/locks/local_client.hpp"

namespace kvstore {

/// Sends each leader and each value that it proclaims. A client that reads slowly gets only the
/// latest. Owner: the call's thread.
class LeaderObserver : public std::enable_shared_from_this<LeaderObserver> {
 public:
  /// `call` must stay alive until stop().
  LeaderObserver(LocalClient client, Call& call, std::string name)
      : client_(std::move(client)), call_(call), name_(std::move(name)) {}

  void start() { look(); }
  void on_writable();
  void stop();

 private:
  void look();
  void on_looked(const etcdserverpb::RangeResponse& response);
  /// Sends `key` to the client, and returns whether more may be sent.
  bool show(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& key);
  void on_event(const Status& status, const etcdserverpb::WatchResponse& response);

  LocalClient client_;
  Call& call_;
  std::string name_;
  std::int64_t shown_revision_ = 0;
  bool has_stopped_ = false;
  bool is_behind_ = false;  // The leader is read again when the stream becomes writable.
  std::unique_ptr<LocalWatch> watch_;
};

}  // namespace kvstore
