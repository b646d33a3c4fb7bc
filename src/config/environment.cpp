#include "config/environment.hpp"

#include <set>

#include "base/text/text.hpp"
#include "config/assign.hpp"
#include "config/ignored_guard.hpp"
#include "config/unknown_name.hpp"

namespace raftkit::config {

namespace {

// etcd refuses even equal values: which of the two an operator will change next is anybody's guess.
Result<void> check_conflicts(const OptionTable& table,
                             const Environment& environment,
                             const Flags& flags) {
  for (const std::string& name : flags.given) {
    const std::string variable = table.environment_variable(name);
    if (environment.contains(variable))
      return Error(Errc::invalid_option,
                   "conflicting environment variable " + quoted(variable) +
                       " is shadowed by the command-line flag --" + name +
                       ": unset the variable or remove the flag");
  }
  return {};
}

/// systemd and Docker append a comment to the value, and a text or a URL would take it.
Result<void> check_no_comment(std::string_view option, const std::string& value) {
  if (!value.contains(" #") && !value.contains("# ") && !value.contains("\t#")) return {};
  return Error(Errc::invalid_option,
               "the value includes a comment: remove the comment. If the member has already run "
               "with this value, pass it as --" +
                   std::string(option) + " instead");
}

Result<void> assign_variable(const OptionRow& row,
                             const std::string& variable,
                             const std::string& value,
                             Run& run) {
  auto assigned = row.is_guarded ? check_no_comment(row.option.name, value) : Result<void>();
  if (assigned) assigned = assign(row, value);
  if (!assigned)
    return Error(
        Errc::invalid_option,
        invalid_value(row, value) + " for " + variable + ": " + assigned.error().message());
  warn_of_octal(row, value, run.notices);
  run.sources[row.option.name] = ValueSource::environment;
  run.notices.push_back({LogLevel::info,
                         "environment_variable_used",
                         "recognized and used environment variable",
                         {{"variable", variable}, {"value", logged_value(row, value)}}});
  return {};
}

// "ETCD_WAL_DIR" -> "wal-dir".
std::string flag_name(std::string_view variable, std::string_view prefix) {
  std::string name = lower_case(variable.substr(prefix.size()));
  for (char& character : name)
    if (character == '_') character = '-';
  return name;
}

Notice unrecognized(const OptionTable& table, const std::string& variable) {
  const Program& program = table.program();
  const UnknownName unknown = look_up(table, flag_name(variable, program.environment_prefix));
  std::string text = "unrecognized environment variable " + variable;
  if (unknown.is_etcds) text += " (" + program.name + " does not support this etcd option)";
  if (unknown.nearest)
    text += " (did you mean " + table.environment_variable(*unknown.nearest) + "?)";
  return {LogLevel::warn, "environment_variable_unrecognized", std::move(text)};
}

Notice empty(const std::string& variable) {
  return {LogLevel::warn,
          "environment_variable_empty",
          "environment variable " + variable + " is empty and therefore ignored"};
}

}  // namespace

Result<void> apply_environment(const OptionTable& table,
                               const Environment& environment,
                               const Flags& flags,
                               Run& run) {
  if (auto checked = check_conflicts(table, environment, flags); !checked) return checked;
  std::set<std::string> recognized;
  for (const OptionRow& row : table.rows()) {
    const std::string variable = table.environment_variable(row.option.name);
    const auto found = environment.find(variable);
    if (found == environment.end()) continue;
    recognized.insert(variable);
    if (found->second.empty()) {
      run.notices.push_back(empty(variable));
      continue;
    }
    if (auto assigned = assign_variable(row, variable, found->second, run); !assigned)
      return assigned;
  }
  for (const auto& [variable, value] : environment) {
    const bool is_ours = variable.starts_with(table.program().environment_prefix);
    if (!is_ours || recognized.contains(variable)) continue;
    run.notices.push_back(unrecognized(table, variable));
    auto harmless =
        check_ignored(table, setting_of(table, variable, value), run.notices.back().text, false);
    if (!harmless) return harmless;
  }
  return {};
}

IgnoredSetting setting_of(const OptionTable& table,
                          const std::string& variable,
                          const std::string& value) {
  return {flag_name(variable, table.program().environment_prefix), value};
}

}  // namespace raftkit::config
