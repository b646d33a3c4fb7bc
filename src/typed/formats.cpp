#include "typed/formats.hpp"

#include <algorithm>
#include <ranges>

#include "raftkit/detail/text.hpp"

#include "typed/named_types.hpp"

namespace raftkit::typed {

namespace {

std::string line_of_state(const detail::MachineType& type, std::uint32_t level) {
  if (type.is_on_database) return "database";
  detail::Layout layout{FieldLevel(level)};
  type.describe(layout);
  return layout.text;
}

Lines lines_in(std::string_view record) {
  Lines lines;
  for (const auto part : std::views::split(record, '\n')) {
    const std::string_view line(part);
    if (const std::size_t space = line.find(' '); space != std::string_view::npos)
      lines.emplace(line.substr(0, space), line.substr(space + 1));
  }
  return lines;
}

Error changed(const std::string& what, std::uint32_t version) {
  return {Errc::invalid_option,
          format_text("{0} has other fields than it had in version {1} of this program. Keep the "
                      "old fields, and add a new one at the end as raftkit::Since<{2}, T>, or in "
                      "protobuf with [(since) = {2}]",
                      what,
                      version,
                      version + 1)};
}

Result<void> check_against(const detail::MachineType& type,
                           const Lines& earlier,
                           std::uint32_t version) {
  if (const auto state = earlier.find("state");
      state != earlier.end() && !is_same_layout(state->second, line_of_state(type, version)))
    return changed("the state", version);
  for (const detail::Handler& handler : type.handlers) {
    const detail::RequestType& request = *handler.type;
    if (request.since > version) continue;
    const std::string what = format_text(
        "the request {} with the number {}", name_in(request.signature), request.number);
    const auto found = earlier.find(std::to_string(request.number));
    if (found == earlier.end()) {
      return Error(
          Errc::invalid_option,
          format_text(
              "{} is not in version {} of this program. Give it `static constexpr int kSince = {}`",
              what,
              version,
              version + 1));
    }
    if (!is_same_layout(found->second, line_of(request, version)))
      return changed(what + ", or its answer,", version);
  }
  return {};
}

}  // namespace

std::string line_of(const detail::RequestType& request, std::uint32_t level) {
  constexpr std::array kinds = {"command ", "query ", "timer "};
  detail::Layout layout{FieldLevel(level), kinds.at(std::to_underlying(request.kind))};
  request.describe(layout);
  return layout.text;
}

bool is_same_layout(std::string_view one, std::string_view other) {
  while (!one.empty() && !other.empty()) {
    if (other.front() == detail::kVariantEnds) std::swap(one, other);
    if (one.front() == detail::kVariantEnds) {
      for (int depth = 0; !other.empty() && (depth > 0 || other.front() != detail::kVariantEnds);
           other.remove_prefix(1)) {
        if (other.front() == detail::kVariantBegins) ++depth;
        if (other.front() == detail::kVariantEnds) --depth;
      }
    }
    if (!other.starts_with(one.front())) return false;
    one.remove_prefix(1);
    other.remove_prefix(1);
  }
  return one == other;
}

std::string name_in(std::string_view signature) {
  const std::size_t begin = signature.find("T = ");
  if (begin == std::string_view::npos) return std::string(signature);
  return std::string(signature.substr(begin + 4, signature.size() - begin - 5));
}

std::uint32_t newest_version(const detail::MachineType& type) {
  detail::Layout layout{FieldLevel()};
  type.describe(layout);
  std::uint32_t newest = type.declared_version;
  for (const detail::Handler& handler : type.handlers) {
    handler.type->describe(layout);
    newest = std::max(newest, handler.type->since);
  }
  return std::max(newest, layout.level.highest());
}

Result<std::string> record_of(const detail::MachineType& type, std::string_view earlier) {
  const std::uint32_t newest = newest_version(type);
  Lines lines = lines_in(earlier);
  const auto version = parse_number<std::uint32_t>(lines["version"]);
  // After a rollback, the record says nothing of this release.
  const Release release = version > newest ? Release::older : Release::same_or_later;
  if (version && release != Release::older) {
    if (auto fits = check_against(type, lines, *version); !fits) return std::move(fits).error();
  }
  if (auto kept = record_named_types(type, lines, release); !kept) return std::move(kept).error();
  // A request that was removed stays in the record, so that its release can come back.
  if (version != newest)
    std::erase_if(lines, [](const auto& line) { return !line.first.contains(':'); });
  lines["version"] = std::to_string(newest);
  lines["state"] = line_of_state(type, newest);
  for (const detail::Handler& handler : type.handlers)
    lines[std::to_string(handler.type->number)] = line_of(*handler.type, newest);
  std::string record;
  for (const auto& [word, rest] : lines)
    record.append(word).append(" ").append(rest).append("\n");
  return record;
}

}  // namespace raftkit::typed
