#include "base/text/lookalike.hpp"

#include <algorithm>
#include <array>
#include <cstdint>

#include "raftkit/detail/text.hpp"

#include "base/utf8.hpp"

namespace raftkit::config {

namespace {

struct Lookalike {
  char32_t first;
  char32_t last;
  std::string_view typed;
  std::string_view name;
};

constexpr std::string_view kInvisible = "an invisible character";
constexpr std::string_view kSpace = "a non-ASCII space";
constexpr std::string_view kDash = "a non-ASCII dash";
constexpr std::string_view kQuote = "a typographic quote";

// Ascending.
constexpr std::array<Lookalike, 26> kLookalikes = {{
    {0x85, 0x85, " ", kSpace},        {0xa0, 0xa0, " ", "a no-break space"},
    {0xab, 0xab, "\"", kQuote},       {0xad, 0xad, "", kInvisible},
    {0xb4, 0xb4, "'", kQuote},        {0xbb, 0xbb, "\"", kQuote},
    {0x1680, 0x1680, " ", kSpace},    {0x2000, 0x200a, " ", kSpace},
    {0x200b, 0x200b, "", kInvisible}, {0x200e, 0x200f, "", kInvisible},
    {0x2010, 0x2015, "-", kDash},     {0x2018, 0x201b, "'", kQuote},
    {0x201c, 0x201f, "\"", kQuote},   {0x2028, 0x2029, " ", kSpace},
    {0x202a, 0x202e, "", kInvisible}, {0x202f, 0x202f, " ", kSpace},
    {0x2039, 0x203a, "'", kQuote},    {0x205f, 0x205f, " ", kSpace},
    {0x2060, 0x206f, "", kInvisible}, {0x2212, 0x2212, "-", kDash},
    {0x3000, 0x3000, " ", kSpace},    {0xfe58, 0xfe58, "-", kDash},
    {0xfe63, 0xfe63, "-", kDash},     {0xfeff, 0xfeff, "", kInvisible},
    {0xff02, 0xff02, "\"", kQuote},   {0xff0d, 0xff0d, "-", kDash},
}};

const Lookalike* find(std::string_view character) {
  if (character.size() < 2) return nullptr;
  const char32_t number = base::first_character(character);
  const auto* const found = std::ranges::lower_bound(kLookalikes, number, {}, &Lookalike::last);
  return found != kLookalikes.end() && found->first <= number ? found : nullptr;
}

}  // namespace

std::string as_typed(std::string_view text) {
  std::string typed;
  while (!text.empty()) {
    const std::string_view character = base::take_character(text);
    const Lookalike* const lookalike = find(character);
    typed += lookalike == nullptr ? character : lookalike->typed;
  }
  return typed;
}

std::string note_on_lookalike(std::string_view text) {
  while (!text.empty()) {
    const std::string_view character = base::take_character(text);
    if (const Lookalike* const lookalike = find(character))
      return format_text(" (it contains {}, U+{:04X})",
                         lookalike->name,
                         std::uint32_t{base::first_character(character)});
  }
  return {};
}

bool has_quotes_around(std::string_view text) {
  const std::string typed = as_typed(text);
  constexpr std::string_view quotes = "\"'";
  return !typed.empty() && (quotes.contains(typed.front()) || quotes.contains(typed.back()));
}

}  // namespace raftkit::config
