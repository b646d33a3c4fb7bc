// Compares two lists of URLs by the addresses that they resolve to.
#include <algorithm>

#include "raftkit/config_cluster.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

bool is_same_host(const std::string& left, const std::string& right, const HostLookup& look_up) {
  if (lower_case(left) == lower_case(right)) return true;
  if (!look_up) return false;
  const auto first = look_up(left);
  const auto second = look_up(right);
  return std::find_first_of(first.begin(), first.end(), second.begin(), second.end()) !=
         first.end();
}

bool is_same_url(const std::string& left, const std::string& right, const HostLookup& look_up) {
  const auto first = Url::parse(left);
  const auto second = Url::parse(right);
  return first && second && first->scheme() == second->scheme() &&
         first->port() == second->port() && is_same_host(first->host(), second->host(), look_up);
}

}  // namespace

bool are_same_urls(std::span<const std::string> left,
                   std::span<const std::string> right,
                   const HostLookup& look_up) {
  const auto are_among = [&](std::span<const std::string> urls, std::span<const std::string> all) {
    return std::all_of(urls.begin(), urls.end(), [&](const std::string& url) {
      return std::any_of(all.begin(), all.end(), [&](const std::string& other) {
        return is_same_url(url, other, look_up);
      });
    });
  };
  return left.size() == right.size() && are_among(left, right) && are_among(right, left);
}

}  // namespace raftkit::config
