#include "config/assign.hpp"

#include "base/text/lookalike.hpp"
#include "base/text/text.hpp"

namespace raftkit::config {

Result<void> assign(const OptionRow& row, std::string_view text) {
  const bool is_tls_version = row.is_guarded && (row.option.name == "tls-min-version" ||
                                                 row.option.name == "tls-max-version");
  if (text.empty() && (row.value->is_reset_by_empty_text() || is_tls_version)) {
    row.value->reset();
    return {};
  }
  auto assigned = row.value->set(text);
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
