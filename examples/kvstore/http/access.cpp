#include "http/access.hpp"

#include <algorithm>

namespace kvstore {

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

HttpAccess::HttpAccess(std::vector<std::string> hosts,
                       std::vector<std::string> origins,
                       std::vector<std::string> own_names)
    : hosts_(std::move(hosts)), origins_(std::move(origins)), own_names_(std::move(own_names)) {
  std::erase(hosts_, "");
  if (std::ranges::contains(hosts_, "*")) hosts_.clear();
}

bool HttpAccess::admits(std::string_view host) const {
  if (hosts_.empty()) return true;
  const auto address = raftkit::config::split_host_port(host);
  return std::ranges::contains(hosts_, address ? std::string_view(address->host) : host);
}

std::string HttpAccess::allowed_origin(std::string_view origin) const {
  if (std::ranges::contains(origins_, "*")) return "*";
  return std::ranges::contains(origins_, with_port(origin)) ? std::string(origin) : std::string();
}

bool HttpAccess::admits_page(std::string_view origin, std::string_view host) const {
  if (origin.empty() || !allowed_origin(origin).empty()) return true;
  if (!origin.ends_with("://" + std::string(host))) return false;
  const std::string whole = with_port(origin);
  const auto own = raftkit::config::split_host_port(whole.substr(whole.find("://") + 3));
  return own &&
         (raftkit::config::is_ip_literal(own->host) || own->host == "localhost" ||
          std::ranges::contains(own_names_, own->host) || std::ranges::contains(hosts_, own->host));
}

}  // namespace kvstore
