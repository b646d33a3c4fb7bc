// Helpers that all clients share: connections, deadlines and the outcome of a request.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <grpcpp/grpcpp.h>

#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen {

enum class Outcome : std::uint8_t { answered, did_not_happen, unknown };

/// etcd's texts for what raftkit promises was never appended, and gRPC's for what was never sent.
/// To count these as unknown would be safe, too, but would hide it if they did happen.
[[nodiscard]] Outcome outcome_of(const grpc::Status& status);

/// A connection of its own: shared ones would put the requests of clients in line.
[[nodiscard]] std::shared_ptr<grpc::Channel> connect(const std::string& endpoint);
[[nodiscard]] std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> connect_to_stores(
    const std::vector<std::string>& endpoints);

/// Longer than an election, shorter than most faults.
void set_deadline(grpc::ClientContext& context);

/// After an error, so as not to spin on a dead member.
constexpr std::chrono::milliseconds kPauseAfterError{5};

}  // namespace raftkit::jepsen
