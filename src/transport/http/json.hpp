// Reads and writes JSON with nlohmann-json, without exceptions. Few sources should include this
// header, because it takes long to compile.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "raftkit/result.hpp"

namespace raftkit::transport {

/// A value that was read. It may be nested to any depth, so never copy, compare or write an array
/// or object of this type: these recurse.
using JsonValue = nlohmann::json;

/// A value to be written. An object keeps its keys in the order in which they were added.
using JsonOutput = nlohmann::ordered_json;

/// A byte that is part of no UTF-8 character becomes U+FFFD. Errors: malformed, saying why.
[[nodiscard]] Result<JsonValue> parse_json(std::string_view text);

/// Returns null if `object` is no object, or lacks the field.
[[nodiscard]] const JsonValue& field_of(const JsonValue& object, std::string_view name);

/// Returns `value` as one line. Invalid UTF-8 becomes U+FFFD, and the characters that a terminal
/// would act on are escaped.
[[nodiscard]] std::string json_text(const JsonOutput& value);

}  // namespace raftkit::transport
