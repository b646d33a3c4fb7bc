// Conversion from JSON to protobuf messages, in the format of etcd's gateway.
#pragma once

#include <string>
#include <string_view>

#include <google/protobuf/descriptor.h>

#include "raftkit/result.hpp"

namespace kvstore::json {

/// The maximum nesting depth of objects and arrays in a request. It allows transactions of 30
/// levels, the deepest whose responses protobuf's clients can parse.
inline constexpr int kMaxDepth = 96;

/// Removes the next object from the front of `text`, which may hold any number of objects, and
/// returns it. If `text` does not begin with a complete object, returns all of it. Returns an empty
/// string if nothing is left.
[[nodiscard]] std::string_view take_object(std::string_view& text);

/// Returns the encoded message that `object` describes. Fields that `type` does not have are
/// ignored. The time is proportional to the length of `object`, and parsing stops at the first
/// error. Errors: invalid_argument, with a message for the client.
[[nodiscard]] raftkit::Result<std::string> to_message(std::string_view object,
                                                      const google::protobuf::Descriptor& type);

/// Returns `text` as a JSON string. Bytes that are not UTF-8 become U+FFFD.
[[nodiscard]] std::string string_literal(const std::string& text);

}  // namespace kvstore::json
