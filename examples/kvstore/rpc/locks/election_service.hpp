// v3electionpb.Election: elections for clients that leave the rules of a contest to the server.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// Made of the methods of KV, Lease and Watch. `methods` must stay in place, and `context` outlive
/// it.
void add_election_methods(Methods& methods, const ServiceContext& context);

}  // namespace kvstore
