#include "config/yaml_scalar.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <optional>

#include "raftkit/detail/text.hpp"

#include "config/go_values.hpp"

namespace raftkit::config {

namespace {

constexpr std::array<std::string_view, 5> kNulls = {"", "~", "null", "Null", "NULL"};
constexpr std::array<std::string_view, 11> kTrue = {
    "y", "Y", "yes", "Yes", "YES", "true", "True", "TRUE", "on", "On", "ON"};
constexpr std::array<std::string_view, 11> kFalse = {
    "n", "N", "no", "No", "NO", "false", "False", "FALSE", "off", "Off", "OFF"};

bool is_special_real(std::string_view text) {
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  return text == ".inf" || text == ".Inf" || text == ".INF" || text == ".nan" || text == ".NaN" ||
         text == ".NAN";
}

std::optional<double> parse_real(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  const bool starts_like_one =
      !text.empty() && (text.front() == '.' || (text.front() >= '0' && text.front() <= '9'));
  const auto number = parse_number<double>(text);
  if (!starts_like_one || !number) return std::nullopt;
  return is_negative ? -*number : *number;
}

// etcd turns the file into JSON, where 5.0 and 5 are the same.
std::optional<std::int64_t> whole(double number) {
  constexpr double most = 1e15;  // up to which all whole numbers can be told apart
  if (std::abs(number) > most || number != std::trunc(number)) return std::nullopt;
  return static_cast<std::int64_t>(number);
}

Scalar resolve_plain(const std::string& text) {
  if (std::ranges::contains(kNulls, text)) return {ScalarKind::null, text};
  if (std::ranges::contains(kTrue, text)) return {ScalarKind::boolean, "true"};
  if (std::ranges::contains(kFalse, text)) return {ScalarKind::boolean, "false"};
  std::string number = text;
  std::erase(number, '_');
  if (parse_signed(number) || parse_unsigned(number))
    return {ScalarKind::integer, number.starts_with('+') ? number.substr(1) : number};
  if (const auto real = parse_real(number)) {
    const auto integer = whole(*real);
    return integer ? Scalar{ScalarKind::integer, std::to_string(*integer)}
                   : Scalar{ScalarKind::real, text};
  }
  if (is_special_real(number)) return {ScalarKind::real, text};
  return {ScalarKind::string, text};
}

}  // namespace

Scalar resolve(const YAML::Node& node) {
  if (node.IsNull()) return {};
  const bool is_string = node.Tag() == "!" || node.Tag() == "tag:yaml.org,2002:str";
  if (is_string) return {ScalarKind::string, node.Scalar()};
  return resolve_plain(node.Scalar());
}

}  // namespace raftkit::config
