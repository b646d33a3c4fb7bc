#include "http/target.hpp"

#include <algorithm>

#include "raftkit/detail/text.hpp"

namespace kvstore {

namespace {

constexpr std::string_view kAfterScheme = "://";

}  // namespace

std::optional<std::string> path_of(std::string_view target) {
  target = target.substr(0, target.find('?'));
  if (const auto scheme = target.find(kAfterScheme);
      !target.starts_with('/') && scheme != target.npos) {
    target.remove_prefix(scheme + kAfterScheme.size());
    target.remove_prefix(std::min(target.find('/'), target.size()));
    if (target.empty()) return "/";
  }
  return raftkit::percent_decoded(target);
}

std::vector<std::string> query_values(std::string_view query, std::string_view name) {
  std::vector<std::string> values;
  while (!query.empty()) {
    std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    const std::string_view key = pair.substr(0, pair.find('='));
    if (key != name) continue;
    pair.remove_prefix(std::min(key.size() + 1, pair.size()));
    if (auto value = raftkit::percent_decoded(pair)) values.push_back(*std::move(value));
  }
  return values;
}

}  // namespace kvstore
