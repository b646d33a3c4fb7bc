#include "rpc/version.hpp"

#include <algorithm>

namespace kvstore {

std::optional<std::string> cluster_version_of(std::string_view version) {
  const auto dots = std::count(version.begin(), version.end(), '.');
  const bool has_numbers = version.find_first_not_of("0123456789.") == std::string_view::npos &&
                           !version.contains("..") && !version.starts_with('.') &&
                           !version.ends_with('.');
  if (!has_numbers || dots < 1 || dots > 2) return std::nullopt;
  return std::string(dots == 1 ? version : version.substr(0, version.rfind('.'))) + ".0";
}

std::string storage_version_of(const std::string& version) {
  std::string cluster = cluster_version_of(version).value_or("");
  constexpr std::string_view first = "3.6.0";
  return cluster.size() > first.size() || cluster >= first ? cluster : "";
}

std::string version_json(const std::string& version) {
  const std::string storage = storage_version_of(version);
  return R"({"etcdserver":")" + version + R"(","etcdcluster":")" +
         cluster_version_of(version).value_or("") +
         (storage.empty() ? "" : R"(","storage":")" + storage) + R"("})";
}

}  // namespace kvstore
