#include "config/yaml.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <ranges>
#include <system_error>
#include <utility>
#include <yaml-cpp/yaml.h>

#include "base/small_file.hpp"
#include "base/text/lookalike.hpp"
#include "base/text/text.hpp"
#include "config/assign.hpp"
#include "config/encoding.hpp"
#include "config/go_values.hpp"
#include "config/ignored_guard.hpp"
#include "config/misplaced_key.hpp"
#include "config/unknown_name.hpp"
#include "config/yaml_scalar.hpp"
#include "config/yaml_text.hpp"

namespace raftkit::config {

namespace {

std::string_view expectation(FileType type) {
  switch (type) {
    case FileType::string:
      return "a string";
    case FileType::integer:
      return "a whole number";
    case FileType::boolean:
      return "true or false";
    case FileType::nanoseconds:
      return "a duration such as 10s, or a whole number of nanoseconds";
    case FileType::string_list:
      return "a list of strings";
  }
  return "something else";
}

std::string description(const YAML::Node& node) {
  if (node.IsSequence()) return "a list";
  if (node.IsMap()) return "a map";
  const Scalar scalar = resolve(node);
  switch (scalar.kind) {
    case ScalarKind::null:
      return "nothing";
    case ScalarKind::boolean:
      return "the boolean " + node.Scalar();
    case ScalarKind::integer:
    case ScalarKind::real:
      return "the number " + node.Scalar();
    case ScalarKind::string:
      break;
  }
  return "the string " + quoted(scalar.text) + note_on_lookalike(scalar.text);
}

Error wrong_type(FileType type, const YAML::Node& node) {
  return {Errc::invalid_option,
          "must be " + std::string(expectation(type)) + ", not " + description(node)};
}

// The text that the option reads. Errors: invalid_option.
Result<std::string> list_text(const YAML::Node& node) {
  std::vector<std::string> items;
  for (const auto& item : node) {
    const bool is_string = item.IsScalar() && resolve(item).kind == ScalarKind::string;
    if (!is_string) return wrong_type(FileType::string, item);
    if (item.Scalar().find(',') != std::string::npos)
      return Error(Errc::invalid_option, "must not contain a comma: " + quoted(item.Scalar()));
    items.push_back(item.Scalar());
  }
  return join(items);
}

/// etcd's files have nanoseconds. But a user never means less than a millisecond, or a small number
/// that is less than a ten-thousandth of the default. The value of an ignored option does no harm.
Result<std::string> bare_duration(const std::string& number, const OptionRow& row) {
  using std::chrono::milliseconds;
  if (!row.is_guarded || row.option.scope == OptionScope::never) return number + "ns";
  const auto given = parse_duration(number + "ns");
  const auto usual = parse_duration(row.value->text());
  const auto least = std::clamp<std::chrono::nanoseconds>(
      usual ? *usual / 10'000 : std::chrono::nanoseconds(), milliseconds(1), milliseconds(100));
  if (!given || given->count() <= 0 || *given >= least) return number + "ns";
  return Error(
      Errc::invalid_option,
      "would be " + number + " nanoseconds: add a unit, as in " + number + "s or " + number + "ms");
}

Result<std::string> option_text(FileType type, const YAML::Node& node, const OptionRow& row) {
  if (type == FileType::string_list && node.IsSequence()) return list_text(node);
  if (!node.IsScalar()) return wrong_type(type, node);
  const Scalar scalar = resolve(node);
  const bool is_fitting = (type == FileType::string && scalar.kind == ScalarKind::string) ||
                          (type == FileType::boolean && scalar.kind == ScalarKind::boolean) ||
                          (type == FileType::integer && scalar.kind == ScalarKind::integer) ||
                          (type == FileType::nanoseconds && scalar.kind == ScalarKind::string);
  if (type == FileType::nanoseconds && scalar.kind == ScalarKind::integer)
    return bare_duration(scalar.text, row);
  if (!is_fitting) return wrong_type(type, node);
  return scalar.text;
}

// One key of the file with what stands there; keys of nested maps are joined with dots.
struct Entry {
  std::string key;
  YAML::Node node;
  YAML::Mark place;  // of the key
  /// Of a key that "<<" has merged: the later entries before this one may override it.
  std::size_t end_of_map = 0;
};

/// The keys that etcd nests, although the option's own key is the name of its flag.
constexpr auto kNestedKeys = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"discovery-config.token", "discovery-token"},
     {"discovery-config.client.endpoints", "discovery-endpoints"},
     {"socket-options.reuse-address", "socket-reuse-address"},
     {"socket-options.reuse-port", "socket-reuse-port"}});

bool is_key_of(const OptionRow& row, std::string_view key) {
  const bool has_key = row.option.name != kConfigFileOption && row.option.file_key != kNoFileKey;
  return has_key &&
         (row.option.file_key == key ||
          std::ranges::contains(kNestedKeys, std::pair(key, std::string_view(row.option.name))));
}

bool has_nested_keys(const OptionTable& table, const std::string& key) {
  const auto is_below = [&](const auto& nested) { return nested.first.starts_with(key + '.'); };
  const auto& rows = table.rows();
  return std::ranges::any_of(kNestedKeys, is_below) ||
         std::any_of(rows.begin(), rows.end(), [&](const OptionRow& row) {
           return row.option.file_key.starts_with(key + '.');
         });
}

// `maps` counts the calls, because a map may merge itself.
void collect(const OptionTable& table,
             const YAML::Node& map,
             const std::string& prefix,
             std::vector<Entry>& entries,
             int& maps) {
  if (!map.IsMap()) throw YAML::Exception(map.Mark(), "\"<<\" can merge only maps");
  if (++maps > 100)
    throw YAML::Exception(map.Mark(),
                          "a map merges itself, or more than 100 maps are merged: remove a \"<<\"");
  std::vector<std::size_t> merged;
  for (const auto& pair : map) {
    const std::string key = prefix + lower_case(pair.first.IsScalar() ? pair.first.Scalar() : "?");
    if (key == prefix + "<<" && (pair.second.IsMap() || pair.second.IsSequence())) {
      const std::size_t first = entries.size();
      // Of a list of maps, the first one counts most.
      for (std::size_t left = pair.second.IsMap() ? 1 : pair.second.size(); left > 0; --left)
        collect(table,
                pair.second.IsMap() ? pair.second : pair.second[left - 1],
                prefix,
                entries,
                maps);
      merged.append_range(std::views::iota(first, entries.size()));
    } else if (pair.second.IsMap() && has_nested_keys(table, key)) {
      collect(table, pair.second, key + '.', entries, maps);
    } else {
      entries.push_back({key, pair.second, pair.first.Mark()});
    }
  }
  for (const std::size_t each : merged)
    entries[each].end_of_map = entries.size();
}

// "name:a" is a key for yaml-cpp, and a mistake for etcd.
Result<void> check_colons(const std::string& text, const std::vector<Entry>& entries) {
  for (const Entry& entry : entries) {
    if (entry.node.IsNull() && entry.key.contains(':'))
      return Error(Errc::invalid_option, explain(text, entry.place, "a key has no value"));
  }
  return {};
}

// Where etcd takes an empty one for none.
bool is_none(const OptionRow& row, const YAML::Node& node) {
  const bool is_list = row.value->file_type() == FileType::string_list;
  const bool is_choice = row.value->type() == "enum";
  return node.IsNull() || (is_list && node.IsSequence() && node.size() == 0) ||
         (is_choice && node.IsScalar() && node.Scalar().empty());
}

Notice unrecognized(const OptionTable& table, const std::string& path, const Entry& entry) {
  std::string text = "unrecognized key " + quoted(entry.key) + " in the configuration file";
  auto advice = advise_on_place(table, entry.key);
  if (!advice && look_up(table, entry.key).is_etcds)
    advice = table.program().name + " does not support this etcd option";
  if (const auto flag = advice ? std::nullopt : guard_meant_by(table, {entry.key, {}, true}))
    advice = advise_on_place(table, *flag);
  if (!advice) advice = advise_on_spelling(table, entry.key);
  if (advice) text += " (" + *advice + ")";
  return {LogLevel::warn, "config_file_key_unrecognized", std::move(text), {{"file", path}}};
}

Result<void> apply_entry(const OptionRow& row, const Entry& entry, Run& run) {
  if (is_none(row, entry.node)) return {};
  // etcd takes this list only as one string.
  const bool is_joined =
      row.is_guarded && row.option.name == "feature-gates" && entry.node.IsScalar();
  const bool is_list = entry.key == "discovery-config.client.endpoints";
  if (is_list && entry.node.size() == 0) return {};
  const FileType type = is_list ? FileType::string_list : row.value->file_type();
  auto text = option_text(is_joined ? FileType::string : type, entry.node, row);
  if (!text && entry.node.IsScalar() && without_unit(row, entry.node.Scalar()))
    text = entry.node.Scalar();
  if (!text && may_be_secret(row))
    text = Error(Errc::invalid_option,
                 "must be " + std::string(expectation(type)) + ": put text in quotes");
  auto assigned = text ? assign(row, *text) : Result<void>(text.error());
  if (!assigned)
    return Error(Errc::invalid_option,
                 "line " + std::to_string(entry.node.Mark().line + 1) + ": " + entry.key +
                     (text ? ": " + invalid_value(row, *text) + ": " : " ") +
                     assigned.error().message());
  if (entry.node.IsScalar()) warn_of_octal(row, entry.node.Scalar(), run.notices);
  run.sources[row.option.name] = ValueSource::file;
  return {};
}

std::string plain_text(const YAML::Node& node) {
  if (node.IsScalar()) return resolve(node).text;
  std::vector<std::string> items;
  for (std::size_t each = 0; node.IsSequence() && each < node.size(); ++each)
    items.push_back(node[each].IsScalar() ? node[each].Scalar() : "?");
  return join(items);
}

/// Judges the keys of a file that have no effect, when all others have had theirs.
struct IgnoredKeys {
  const OptionTable& table;
  std::vector<YAML::Node> used = {};  // the values of the keys that count

  /// Also looks two levels into a map. A key outside the ports' sections may only define an anchor,
  /// whose value then has its effect elsewhere.
  [[nodiscard]] Result<void> check(const Entry& entry,
                                   const std::string& text,
                                   int levels = 2) const {
    const auto is_same = [&entry](const YAML::Node& each) { return each.is(entry.node); };
    const bool is_alias = entry.node.Mark().pos < entry.place.pos;
    if (!is_alias && !entry.key.contains("transport-security") &&
        std::ranges::any_of(used, is_same))
      return {};
    if (!entry.node.IsMap())
      return check_ignored(table, {entry.key, plain_text(entry.node), true}, text, true);
    for (const auto& pair : entry.node) {
      if (levels == 0 || !pair.first.IsScalar()) continue;
      const Entry inner{
          entry.key + '.' + lower_case(pair.first.Scalar()), pair.second, entry.place};
      if (auto harmless = check(inner, text, levels - 1); !harmless) return harmless;
    }
    return {};
  }
};

Result<void> apply_entries(const OptionTable& table,
                           const std::string& path,
                           const std::vector<Entry>& entries,
                           Run& run) {
  std::vector<const Entry*> applied;
  for (const OptionRow& row : table.rows()) {
    const auto last = std::find_if(entries.rbegin(), entries.rend(), [&](const Entry& entry) {
      return is_key_of(row, entry.key);
    });
    if (last == entries.rend()) continue;
    if (auto done = apply_entry(row, *last, run); !done) return done;
    applied.push_back(&*last);
  }
  IgnoredKeys ignored{table};
  for (const Entry* each : applied)
    ignored.used.push_back(each->node);
  for (const Entry& entry : entries) {
    const bool is_known = std::ranges::any_of(
        table.rows(), [&](const OptionRow& row) { return is_key_of(row, entry.key); });
    const auto counts = [&](const Entry* each) {
      return each == &entry ||
             (each->key == entry.key && std::cmp_less(each - entries.data(), entry.end_of_map));
    };
    if (std::ranges::any_of(applied, counts)) continue;
    if (!is_known) run.notices.push_back(unrecognized(table, path, entry));
    const std::string text = is_known ? "line " + std::to_string(entry.place.line + 1) + ": " +
                                            entry.key +
                                            " has no effect, because the key is repeated below"
                                      : run.notices.back().text;
    if (auto harmless = ignored.check(entry, text); !harmless) return harmless;
  }
  return {};
}

Result<void> apply_document(const OptionTable& table,
                            const std::string& path,
                            const std::string& text,
                            const YAML::Node& document,
                            Run& run) {
  if (auto checked = check_quotes(text, document); !checked) return checked;
  if (!document.IsDefined() || document.IsNull()) {
    run.notices.push_back({LogLevel::warn,
                           "config_file_empty",
                           "the configuration file sets no options, so the defaults apply",
                           {{"file", path}}});
    return {};
  }
  if (!document.IsMap())
    return Error(Errc::invalid_option,
                 explain(text,
                         document.Mark(),
                         "must be a map of keys and values, not " + description(document)));
  std::vector<Entry> entries;
  int maps = 0;
  collect(table, document, "", entries, maps);
  if (auto checked = check_colons(text, entries); !checked) return checked;
  return apply_entries(table, path, entries, run);
}

Result<void> apply_text(const OptionTable& table,
                        const std::string& path,
                        const std::string& text,
                        Run& run) try {
  const std::vector<YAML::Node> documents = YAML::LoadAll(text);
  auto done =
      apply_document(table, path, text, documents.empty() ? YAML::Node() : documents.front(), run);
  for (std::size_t later = 1; done && later < documents.size(); ++later) {
    if (documents[later].IsNull()) continue;
    run.notices.push_back({LogLevel::warn,
                           "config_file_key_unrecognized",
                           "only the part before a second --- line is read",
                           {{"file", path}}});
    done = IgnoredKeys{table}.check({"---", documents[later], {}}, run.notices.back().text);
  }
  return done;
} catch (const YAML::Exception& exception) {
  return Error(Errc::invalid_option, explain(text, exception.mark, exception.msg));
}

Result<void> apply_content(const OptionTable& table, const std::string& path, Run& run) {
  auto content = base::read_small_file(path, 1);
  if (!content) return content.error();
  const auto text = decode(*std::move(content));
  if (!text) return text.error();
  return apply_text(table, path, *text, run);
}

}  // namespace

Result<void> apply_file(const OptionTable& table, const std::string& path, Run& run) {
  auto applied = apply_content(table, path, run);
  if (applied) return applied;
  return Error(
      applied.error().code(),
      "cannot use the configuration file " + quoted(path) + ": " + applied.error().message());
}

}  // namespace raftkit::config
