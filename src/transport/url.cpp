#include "transport/url.hpp"

#include <algorithm>

#include "raftkit/config_url.hpp"

#include "base/text/text.hpp"

namespace raftkit::transport {

namespace {

Error refused(std::string_view text, std::string_view why) {
  return {Errc::invalid_option, "URL " + config::quoted(text) + " " + std::string(why)};
}

/// An embedder may write two things that etcd refuses: a slash at the end, and the zone of an IPv6
/// address without an escape.
std::string as_etcd_writes(std::string_view text) {
  std::string strict(text);
  if (strict.ends_with('/') && !strict.ends_with("//")) strict.pop_back();
  const std::size_t zone = strict.find('%');
  const bool is_ipv6 = strict.find('[') < zone && zone != std::string::npos;
  if (is_ipv6 && strict.compare(zone, 3, "%25") != 0) strict.insert(zone + 1, "25");
  return strict;
}

}  // namespace

Result<Url> parse_url(std::string_view text) {
  const auto url = config::Url::parse(as_etcd_writes(text));
  if (!url) return Error(Errc::invalid_option, url.error().detail());
  if (url->scheme() != "http" && url->scheme() != "https")
    return refused(text, "must begin with http:// or https://");
  if (url->text().find_first_of("?#@") != std::string::npos)
    return refused(text, "must be http://host:port and nothing else");
  if (url->host().empty() || url->host().contains(' ')) return refused(text, "has no host");
  if (url->port().empty()) return refused(text, "has no port");
  const auto port = url->port_number();
  if (!port) return Error(Errc::invalid_option, port.error().detail());
  return Url{url->host(), *port, url->scheme() == "https"};
}

std::string host_and_port(const Url& url) {
  std::string host;
  for (const char character : url.host)
    host.append(1, character).append(character == '%' ? "25" : "");
  return config::join_host_port({host, std::to_string(url.port)});
}

std::string to_string(const Url& url) {
  return (url.is_encrypted ? "https://" : "http://") + host_and_port(url);
}

bool share_a_url(const std::vector<std::string>& left, const std::vector<std::string>& right) {
  return std::find_first_of(left.begin(), left.end(), right.begin(), right.end()) != left.end();
}

std::vector<std::string> split(std::string_view text) {
  std::vector<std::string> urls;
  while (!text.empty()) {
    const auto comma = text.find(',');
    if (comma != 0) urls.emplace_back(text.substr(0, comma));
    text.remove_prefix(comma == std::string_view::npos ? text.size() : comma + 1);
  }
  return urls;
}

}  // namespace raftkit::transport
