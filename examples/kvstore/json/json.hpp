// Protobuf's messages as JSON, the way etcd's gateway writes them.
#pragma once

#include <string>
#include <string_view>

#include <google/protobuf/descriptor.h>

#include "raftkit/result.hpp"

namespace kvstore::json {

/// How deep objects and arrays may be nested in a request. It admits transactions of 30 levels, the
/// deepest whose answers protobuf can print.
inline constexpr int kMaxDepth = 96;

/// Takes the next object from the front of `text`, in which any number may follow each other. What
/// is no object, or not a complete one, is taken as a whole. Empty: there is nothing left.
[[nodiscard]] std::string_view take_object(std::string_view& text);

/// The encoded message that `object` describes. Fields that `type` does not have are ignored.
/// The time is proportional to the length of `object`, and the first error ends the reading.
/// Errors: invalid_argument, with a sentence for the client.
[[nodiscard]] raftkit::Result<std::string> to_message(std::string_view object,
                                                      const google::protobuf::Descriptor& type);

/// The other way round: fields are called as in the .proto file, and those without a value left
/// out. Errors: corrupt_data: it is no such message.
[[nodiscard]] raftkit::Result<std::string> from_message(std::string_view message,
                                                        const google::protobuf::Descriptor& type);

/// As a JSON string. Bytes that are not UTF-8 become U+FFFD.
[[nodiscard]] std::string string_literal(const std::string& text);

}  // namespace kvstore::json
