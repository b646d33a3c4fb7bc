#include "http/access.hpp"

#include <algorithm>

namespace kvstore {

namespace {

/// Browsers leave out the port that belongs to the scheme.
std::string with_port(std::string_view origin) {
  std::string whole(origin);
  const std::size_t host = whole.find("://");
  if (host == std::string::npos) return whole;
  const std::size_t after_address = whole.find(']', host);  // of IPv6
  const std::size_t from = after_address == std::string::npos ? host + 3 : after_address;
  if (whole.find(':', from) == std::string::npos)
    whole += whole.starts_with("https") ? ":443" : ":80";
  return whole;
}

bool contains(const std::vector<std::string>& texts, std::string_view text) {
  return std::find(texts.begin(), texts.end(), text) != texts.end();
}

}  // namespace

HttpAccess::HttpAccess(std::vector<std::string> hosts, std::vector<raftkit::config::Url> origins)
    : hosts_(std::move(hosts)), origins_(raftkit::config::texts(origins)) {
  std::erase(hosts_, "");
  if (contains(hosts_, "*")) hosts_.clear();
}

bool HttpAccess::admits(std::string_view host) const {
  if (hosts_.empty()) return true;
  const auto address = raftkit::config::split_host_port(host);
  return contains(hosts_, address ? std::string_view(address->host) : host);
}

std::string HttpAccess::allowed_origin(std::string_view origin) const {
  if (origins_.empty()) return "*";
  return contains(origins_, with_port(origin)) ? std::string(origin) : std::string();
}

bool HttpAccess::admits_page(std::string_view origin, std::string_view host) const {
  return origin.empty() || origin.ends_with("://" + std::string(host)) ||
         !allowed_origin(origin).empty();
}

}  // namespace kvstore
