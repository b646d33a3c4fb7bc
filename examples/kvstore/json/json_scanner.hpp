// A tokenizer for JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvstore::json {

/// `text` with U+FFFD in place of each byte that is not a part of a UTF-8 sequence.
[[nodiscard]] std::string valid_utf8(std::string_view text);

/// A string with its escapes resolved, or a word without quotes: a number, true, false or null.
struct Scalar {
  std::string text;
  bool is_quoted = false;
};

/// Skips white space before each token. Owner: one thread at a time.
class Scanner {
 public:
  /// `text` must outlive it.
  explicit Scanner(std::string_view text) : text_(text) {}

  /// Consumes `token` if it comes next.
  [[nodiscard]] bool take(std::string_view token);
  /// Returns nothing if the next token is no scalar or is a malformed string. Strings may have
  /// single quotes.
  [[nodiscard]] std::optional<Scalar> take_scalar();
  [[nodiscard]] bool is_at_end();
  /// The number of bytes consumed.
  [[nodiscard]] std::size_t position() const { return position_; }

 private:
  [[nodiscard]] std::optional<Scalar> take_string();
  [[nodiscard]] bool take_escape(std::string& out);
  [[nodiscard]] std::optional<std::uint16_t> code_unit_at(std::size_t position) const;

  std::string_view text_;
  std::size_t position_ = 0;
};

}  // namespace kvstore::json
