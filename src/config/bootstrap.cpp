// What must hold at a first start. The first time is the only one at which these mistakes can be
// corrected by editing flags, so every message says what to edit.
#include <algorithm>
#include <iterator>

#include "raftkit/config_member.hpp"

#include "base/text/text.hpp"
#include "config/witnesses.hpp"

namespace raftkit::config {

namespace {

Error refused(std::string text) {
  return {Errc::invalid_option, std::move(text)};
}

// `where` names the option that has the URL, and ends where the URL begins.
Result<void> check_served(const std::string& where, const Url& url) {
  if (url.scheme() != "http" && url.scheme() != "https")
    return refused(where + url.text() + ": a peer URL must use http or https: write http://" +
                   (url.host().empty() ? "host:port" : url.host_port()));
  if (!url.port_number()) return refused(where + url.text() + ": the port must be at most 65535");
  return {};
}

Result<void> check_served(const MemberUrls& members) {
  for (const auto& [name, urls] : members) {
    for (const Url& url : urls) {
      if (auto checked = check_served("--initial-cluster has " + name + "=", url); !checked)
        return checked;
    }
  }
  return {};
}

Error not_a_member(const MemberOptions& options, const MemberUrls& members) {
  const std::string name = "--name=" + quoted(options.name);
  const std::string cluster = "--initial-cluster=" + options.initial_cluster;
  std::string names;
  for (const auto& [member, urls] : members)
    names += (names.empty() ? "" : ", ") + quoted(member);
  return refused(name + " is not a member of " + cluster + ": add " + options.name +
                 "=URL there, or correct --name" +
                 (names.empty() ? "" : " (the members are " + names + ")"));
}

std::vector<std::string> without(const std::vector<std::string>& urls,
                                 const std::vector<std::string>& others) {
  std::vector<std::string> rest;
  for (const std::string& url : urls) {
    const bool is_new = !std::ranges::contains(rest, url);
    const bool is_missing = !std::ranges::contains(others, url);
    if (is_new && is_missing) rest.push_back(url);
  }
  return rest;
}

std::string entry(const std::string& name, const std::vector<std::string>& urls) {
  std::string text;
  for (const std::string& url : urls) {
    if (!text.empty()) text += ',';
    text.append(name).append("=").append(url);
  }
  return text;
}

// Without --initial-cluster, complete() makes one of these two options. Their mistakes must not be
// reported as mistakes of an option that the user has not given.
Result<void> check_name_and_urls(const MemberOptions& options) {
  if (options.name.find_first_of(",=") != std::string::npos)
    return refused("--name=" + quoted(options.name) +
                   " cannot be used in --initial-cluster: choose a name without ',' and '='");
  const auto& urls = options.initial_advertise_peer_urls;
  if (options.initial_cluster != entry(options.name, texts(urls))) return {};
  const std::string where = "--initial-advertise-peer-urls has ";
  for (const Url& url : urls) {
    if (auto checked = check_served(where, url); !checked) return checked;
    if (std::count(urls.begin(), urls.end(), url) > 1)
      return refused(where + "the duplicate URL " + url.text() + ": list each URL once");
  }
  return {};
}

// The member's own entry must be what it tells the others.
Result<void> check_advertised(const MemberOptions& options,
                              const std::vector<Url>& own_urls,
                              const HostLookup& look_up) {
  std::vector<std::string> own = texts(own_urls);
  std::vector<std::string> advertised = texts(options.initial_advertise_peer_urls);
  std::sort(own.begin(), own.end());
  std::sort(advertised.begin(), advertised.end());
  if (own == advertised || are_same_urls(own, advertised, look_up)) return {};
  const bool is_default = options.initial_cluster == kDefaultInitialCluster;
  const std::string remedy = is_default
                                 ? ": set --initial-cluster, which still has its default"
                                 : ": both must list the same URLs for " + quoted(options.name);
  if (const auto missing = without(own, advertised); !missing.empty())
    return refused("--initial-cluster has " + entry(options.name, missing) +
                   " but missing from --initial-advertise-peer-urls=" + join(advertised) + remedy);
  if (const auto missing = without(advertised, own); !missing.empty())
    return refused("--initial-advertise-peer-urls has " + join(missing) +
                   " but missing from --initial-cluster=" + entry(options.name, own) + remedy);
  return refused("--initial-advertise-peer-urls=" + join(advertised) +
                 " and --initial-cluster=" + entry(options.name, own) +
                 " contain the same URL a different number of times: list each URL once");
}

Result<void> check_distinct(const MemberUrls& members) {
  std::map<std::string, std::string> owners;
  for (const auto& [name, urls] : members) {
    for (const Url& url : urls) {
      const auto [owner, is_new] = owners.emplace(url.text(), name);
      if (is_new) continue;
      const std::string where = owner->second == name ? "twice for member " + quoted(name)
                                                      : "for the members " + quoted(owner->second) +
                                                            " and " + quoted(name);
      return refused("--initial-cluster has the duplicate URL " + url.text() + " " + where +
                     ": give each member its own URL");
    }
  }
  return {};
}

}  // namespace

Result<InitialCluster> validate_bootstrap(const MemberOptions& options, const HostLookup& look_up) {
  if (const auto checked = check_name_and_urls(options); !checked) return checked.error();
  const auto members = parse_initial_cluster(options.initial_cluster);
  if (!members) return members.error();
  if (const auto checked = check_served(*members); !checked) return checked.error();
  const auto own = members->find(options.name);
  if (own == members->end()) return not_a_member(options, *members);
  // A member that joins was announced with its URLs by "member add"; the flag may say anything.
  if (options.initial_cluster_state == ClusterState::new_cluster) {
    const auto checked = check_advertised(options, own->second, look_up);
    if (!checked) return checked.error();
  }
  if (const auto checked = check_distinct(*members); !checked) return checked.error();
  auto cluster = make_initial_cluster(*members, ClusterToken{options.initial_cluster_token});
  if (cluster) cluster = with_witnesses(*cluster, options);
  if (!cluster) return cluster;
  if (const auto checked = check_founding_role(*cluster, options); !checked) return checked.error();
  return cluster;
}

}  // namespace raftkit::config
