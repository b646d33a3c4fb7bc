// Finding out who makes a call, from its token or its client certificate.
#pragma once

#include "auth/caller.hpp"
#include "grpc/call.hpp"
#include "grpc/request_memory.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

struct Identification {
  auth::Caller caller;
  /// The token may be signed with a secret that this member has not applied yet. The caller should
  /// be identified again after a read round.
  bool is_tentative = false;
};

/// A token takes precedence over the certificate, even if it is bad. Threads: any.
[[nodiscard]] Identification identify(const ServiceContext& context, const Call& call);

[[nodiscard]] Identification identify(const ServiceContext& context,
                                      RequestMemory::Credentials shown);

}  // namespace kvstore
