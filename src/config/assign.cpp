#include "config/assign.hpp"

#include <algorithm>

#include "base/text/lookalike.hpp"
#include "base/text/text.hpp"
#include "config/go_values.hpp"

namespace raftkit::config {

std::optional<std::string> without_unit(const OptionRow& row, std::string_view text) {
  using namespace std::chrono_literals;
  const std::string& unit = row.option.unit;
  if (row.value->file_type() != FileType::integer) return {};
  if (unit == "%" && text.ends_with('%'))
    return std::string(trim_space(text.substr(0, text.size() - 1)));
  const std::chrono::nanoseconds step = unit == "ms" ? 1ms : 1s;
  const auto time = parse_duration(text);
  if ((unit != "ms" && unit != "s") || !time || *time % step != 0ns) return {};
  return std::to_string(*time / step);
}

void warn_of_octal(const OptionRow& row, std::string_view text, std::vector<Notice>& notices) {
  const std::string_view digits = text.substr(0, text.find('%'));
  const std::string_view rest =
      digits.substr(std::min(digits.find_first_not_of("+-"), digits.size()));
  const bool is_octal =
      rest.starts_with('0') && rest.find_first_not_of("01234567_") == std::string_view::npos;
  const auto number = parse_unsigned(rest);
  if (row.value->file_type() != FileType::integer || !is_octal || !number || *number < 8) return;
  notices.push_back(
      {LogLevel::warn,
       "octal_number",
       "a number with a leading zero is read as octal, as in etcd: remove the zero if "
       "you mean a decimal number",
       {{"option", row.option.name},
        {"given", logged_value(row, std::string(text))},
        {"value", logged_value(row, row.value->text())}}});
}

Result<void> assign(const OptionRow& row, std::string_view text) {
  const bool is_tls_version = row.is_guarded && (row.option.name == "tls-min-version" ||
                                                 row.option.name == "tls-max-version");
  if (text.empty() && (row.value->is_reset_by_empty_text() || is_tls_version)) {
    row.value->reset();
    return {};
  }
  auto assigned = row.value->set(without_unit(row, text).value_or(std::string(text)));
  if (!assigned && row.is_guarded && has_quotes_around(text))
    return Error(Errc::invalid_option, std::string(kQuotesLeft));
  if (assigned || row.option.unit.empty()) return assigned;
  return Error(Errc::invalid_option,
               assigned.error().message() + " (the unit is " + row.option.unit + ")");
}

bool may_be_secret(const OptionRow& row) {
  return !row.is_guarded && row.value->type().starts_with("string");
}

std::string invalid_value(const OptionRow& row, std::string_view text) {
  return may_be_secret(row) ? "invalid value" : "invalid value " + quoted(text);
}

std::string logged_value(const OptionRow& row, std::string text) {
  return row.is_guarded ? std::move(text) : "(hidden)";
}

}  // namespace raftkit::config
