// The serialization of a RangeResponse whose values are read from their files directly into it.
#pragma once

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "mvcc/values/value_files.hpp"
#include "state_machine/reads.hpp"

namespace kvstore {

/// Returns the bytes that protobuf would produce for the complete response. `range.refs` is not
/// empty, and `files` are those of the view that `range` was read from. Errors: io_error ·
/// corrupt_data.
[[nodiscard]] raftkit::Result<raftkit::Bytes> encode_range(const mvcc::ValueFiles& files,
                                                           UnreadRange range);

}  // namespace kvstore
