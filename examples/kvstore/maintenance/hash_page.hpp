// The page at which a leader of kvstore 0.2.0 asks this member for the hash of its data.
#pragma once

#include "http/page.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// On the client port.
inline constexpr const char* kHashPath = "/members/hashkv";

/// Answers "revision=N" with a HashKVResponse in JSON, once this member has caught up with
/// everything committed. 500: it cannot read its store. `context` must outlive it.
[[nodiscard]] HttpPage make_hash_page(const ServiceContext& context);

}  // namespace kvstore
