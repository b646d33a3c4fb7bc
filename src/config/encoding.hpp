// A decoder that converts a configuration file to UTF-8. yaml-cpp reads the same encodings, but
// does not hand out the text, which the check for open quotes needs.
#pragma once

#include <string>

#include "raftkit/result.hpp"

namespace raftkit::config {

/// Converts `bytes` to UTF-8 with "\n" line endings and no byte-order mark. The input may be UTF-8,
/// UTF-16 or UTF-32. The encoding is detected from the byte-order mark, or from the zero bytes of a
/// leading ASCII character. Errors: invalid_option, with the line number, for any other encoding,
/// such as a Windows code page.
[[nodiscard]] Result<std::string> decode(std::string bytes);

}  // namespace raftkit::config
