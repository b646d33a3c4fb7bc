// KV.RangeStream, which sends the answer of a range in pieces.
#pragma once

#include "grpc/methods.hpp"
#include "rpc/service_context.hpp"

namespace kvstore {

/// The method reads the next piece only when the client has taken the previous one, so a call holds
/// about 512 KiB plus one value. `context` must outlive it.
[[nodiscard]] Method range_stream_method(const ServiceContext& context,
                                         std::shared_ptr<RequestMemory> memory);

}  // namespace kvstore
