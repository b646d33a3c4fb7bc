// The HTTP endpoint at which a leader of kvstore 0.2.0 asks this member for the hash of its data.
#pragma once

#include "http/page.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// The endpoint's path on the client port.
inline constexpr const char* kHashPath = "/members/hashkv";

/// The endpoint answers "revision=N" with a HashKVResponse in JSON, once this member has applied
/// all committed entries. Status 500 means that the member cannot read its store. `context` must
/// outlive the endpoint.
[[nodiscard]] HttpPage make_hash_page(const ServiceContext& context);

}  // namespace kvstore
