// The header fields of one HTTP/2 request.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvstore::http2 {

/// The limit on the header fields of one request, as field_bytes() counts them.
inline constexpr std::size_t kMaxHeadBytes = std::size_t{64} << 10;

/// The size of a field as RFC 9113, section 6.5.2, defines it. The overhead makes empty fields
/// count, which take one byte on the wire and far more in memory.
[[nodiscard]] constexpr std::size_t field_bytes(std::string_view name, std::string_view value) {
  constexpr std::size_t overhead = 32;
  return name.size() + value.size() + overhead;
}

struct Field {
  std::string name;
  std::string value;
};

/// Owner: one thread at a time.
struct RequestHead {
  std::string method;
  std::string path;
  std::string host;  ///< from :authority
  std::string encoding;
  std::optional<std::chrono::nanoseconds> timeout;  ///< from grpc-timeout, if that is valid
  bool is_grpc = false;                             ///< by its content type
  std::vector<Field> fields;  ///< The other relevant fields. Incomplete if is_too_large().
  std::size_t bytes = 0;      ///< The size of all fields, including discarded ones.

  void add(std::string_view name, std::string_view value);
  /// Prepares for the next request, which reuses the memory of the strings.
  void clear();
  [[nodiscard]] bool is_too_large() const { return bytes > kMaxHeadBytes; }
};

}  // namespace kvstore::http2
