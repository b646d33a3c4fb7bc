// Generated client requests, which are shrunk field by field after a failure.
#pragma once

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <variant>
#include <vector>

#include <google/protobuf/message.h>
#include <rapidcheck.h>

#include "proto/rpc.pb.h"

namespace kvstore::differential {

/// Revisions in requests are generated as places in this window, whose end is the first one that is
/// still to come.
constexpr std::int64_t kWindow = 9;

struct Operation {
  std::variant<etcdserverpb::PutRequest,
               etcdserverpb::RangeRequest,
               etcdserverpb::DeleteRangeRequest,
               etcdserverpb::TxnRequest,
               etcdserverpb::CompactionRequest,
               etcdserverpb::LeaseGrantRequest,
               etcdserverpb::LeaseRevokeRequest,
               etcdserverpb::LeaseKeepAliveRequest,
               etcdserverpb::LeaseTimeToLiveRequest,
               etcdserverpb::LeaseLeasesRequest,
               etcdserverpb::WatchCreateRequest>
      request;

  /// With its type, on one line.
  [[nodiscard]] std::string text() const;
};

struct Script {
  std::vector<Operation> operations;
};
// NOLINTNEXTLINE(readability-identifier-naming): what RapidCheck looks for
void showValue(const Script& script, std::ostream& os);

struct Kinds {
  bool leases = true;
  bool watches = true;
};
[[nodiscard]] rc::Gen<Script> scripts(Kinds kinds);

/// Replaces each positive revision within, however deep, by what `change` makes of it.
void change_revisions(google::protobuf::Message& message,
                      const std::function<std::int64_t(std::int64_t)>& change);

/// Moves the window of the generated revisions to the newest revision.
[[nodiscard]] Operation at_revision(Operation operation, std::int64_t newest);

/// Returns the message on one line. A long value appears as its beginning, its size and a hash of
/// all its bytes.
[[nodiscard]] std::string one_line(const google::protobuf::Message& message);

}  // namespace kvstore::differential
