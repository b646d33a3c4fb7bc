#include "typed/named_types.hpp"

#include <algorithm>
#include <mutex>
#include <ranges>
#include <set>
#include <vector>

#include "raftkit/detail/text.hpp"

#include "typed/formats.hpp"

namespace raftkit {

namespace {

struct RowTypes {
  std::mutex mutex;  // guards `all`
  std::vector<const detail::RowType*> all;
};

RowTypes& row_types() {
  static RowTypes types;
  return types;
}

}  // namespace

detail::RowType::RowType(const char* name, void (*describer)(Layout&))
    : signature(name), describe(describer) {
  const std::lock_guard lock(row_types().mutex);
  row_types().all.push_back(this);
}

detail::RowType::~RowType() {
  const std::lock_guard lock(row_types().mutex);
  std::erase(row_types().all, this);
}

namespace typed {

namespace {

constexpr std::string_view kNameCharacters =
    "0123456789_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

std::string word_for(std::string_view kind, const char* signature) {
  std::string word = std::string(kind) + name_in(signature);
  std::erase(word, ' ');
  return word;
}

/// Returns the last name in each argument of detail::signature_with_parts(), with commas between
/// them. A number stands for no enumerator, and is left out.
std::string parts_in(std::string_view signature) {
  constexpr std::string_view before = "Parts = ";
  std::string parts;
  std::string name;
  bool is_in_name = false;
  int depth = 0;
  for (const char each : signature.substr(signature.rfind(before) + before.size())) {
    const bool was_in_name = std::exchange(is_in_name, kNameCharacters.contains(each));
    if (is_in_name && !was_in_name) name.clear();
    if (is_in_name) name += each;
    if (std::string_view("<({").contains(each)) ++depth;
    if (std::string_view(">)}").contains(each)) --depth;
    if (depth > 1 || (depth == 1 && each != ',')) continue;
    if (!name.empty() && name.front() > '9') parts += name;
    parts += ',';
    name.clear();
    if (depth == 0) break;
  }
  return parts.substr(0, parts.find_last_not_of(',') + 1);
}

/// Returns a name that both lists have at different places, or an empty text. A struct's new field
/// may take over a name, because the layout shows that it follows the old ones.
std::string moved_name(std::string_view earlier, std::string_view now, bool is_enum) {
  const auto list_of = [](std::string_view parts) {
    return std::views::split(parts, ',') | std::ranges::to<std::vector<std::string>>();
  };
  const std::vector<std::string> before = list_of(earlier);
  std::vector<std::string> after = list_of(now);
  if (!is_enum) after.resize(before.size());
  for (std::size_t at = 0; at < before.size(); ++at) {
    const bool stays = at < after.size() && after[at] == before[at];
    if (!stays && !before[at].empty() && std::ranges::contains(after, before[at]))
      return before[at];
  }
  return {};
}

/// A row's line begins with the highest version of its fields. The machine's version would not do,
/// because the list has the rows of all machines in the process.
std::string line_of_row(const detail::RowType& row, std::uint32_t level) {
  detail::Layout layout{FieldLevel(level)};
  row.describe(layout);
  return std::to_string(std::min(level, layout.level.highest())) + " " + layout.text;
}

Result<void> record_row(const detail::RowType& row, std::string& line) {
  const auto version_in = [](std::string_view text) {
    return parse_number<std::uint32_t>(text.substr(0, text.find(' '))).value_or(0);
  };
  std::string newest = line_of_row(row, UINT32_MAX);
  const std::uint32_t version = version_in(line);
  // After a rollback, the line says nothing of this release.
  if (!line.empty() && version <= version_in(newest) &&
      !is_same_layout(line, line_of_row(row, version))) {
    return Error(Errc::invalid_option,
                 format_text("the row type {} has other fields than the stored rows. Keep the old "
                             "fields, and add a new one at the end as a raftkit::Since of the next "
                             "version. If no row has this type any more, rename it",
                             name_in(row.signature)));
  }
  line = std::move(newest);
  return {};
}

}  // namespace

/// Types in anonymous namespaces can share a name, and are then left out.
Result<void> record_named_types(const detail::MachineType& type, Lines& lines, Release release) {
  detail::Layout all{FieldLevel()};
  type.describe(all);
  for (const detail::Handler& handler : type.handlers)
    handler.type->describe(all);

  const std::lock_guard lock(row_types().mutex);
  std::multimap<std::string, const detail::RowType*> rows;
  for (const detail::RowType* row : row_types().all) {
    if (type.is_on_database) rows.emplace(word_for("row:", row->signature), row);
  }
  for (const auto& [word, row] : rows) {
    if (rows.count(word) > 1) continue;
    if (auto kept = record_row(*row, lines[word]); !kept) return kept;
    row->describe(all);
  }

  std::map<std::string, std::set<std::pair<std::string, bool>>> orders;
  for (const detail::Names& names : all.names)
    orders[word_for("order:", names.of_type)].emplace(parts_in(names.of_parts), names.is_enum);
  for (const auto& [word, lists] : orders) {
    if (lists.size() > 1) continue;
    const auto& [parts, is_enum] = *lists.begin();
    const std::string moved = moved_name(lines[word], parts, is_enum);
    if (!moved.empty() && release != Release::older) {
      return Error(Errc::invalid_option,
                   format_text("`{0}` has moved in {1}, whose order was {2}. Stored data have only "
                               "the places, so keep the order, and add new names at the end. If "
                               "no data hold `{0}`, rename it",
                               moved,
                               word.substr(word.find(':') + 1),
                               lines[word]));
    }
    lines[word] = parts;
  }
  return {};
}

}  // namespace typed

}  // namespace raftkit
