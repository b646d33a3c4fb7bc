#include "transport/http/peer_pages.hpp"

#include <algorithm>
#include <iterator>

#include "raftkit/detail/text.hpp"

#include "base/text/text.hpp"
#include "transport/http/json.hpp"
#include "transport/remote_error.hpp"
#include "transport/url.hpp"

namespace raftkit::transport {

namespace {

constexpr const char* kCluster = "X-Etcd-Cluster-ID";
constexpr const char* kAnsweringHost = "X-Raftkit-Host-ID";
constexpr const char* kAnsweringUrls = "X-Raftkit-Host-URLs";
constexpr const char* kGreeting = "X-Raftkit-Greeting";
constexpr const char* kHeritage = "X-Raftkit-Heritage";

HttpResponse plain(unsigned status, const std::string& sentence) {
  return {status, {{"Content-Type", "text/plain; charset=utf-8"}}, sentence + "\n"};
}

std::string text_in(const JsonValue& value) {
  return value.is_string() ? value.get<std::string>() : "";
}

std::vector<std::string> texts(const JsonValue& list) {
  std::vector<std::string> texts;
  if (list.is_array()) std::ranges::transform(list, std::back_inserter(texts), text_in);
  return texts;
}

/// The fields in etcd's order, left out when empty as there; `storeID` and `isWitness` are
/// raftkit's.
JsonOutput json_of(const Member& member, bool learner, std::string_view client_urls_attribute) {
  JsonOutput json = {{"id", member.id.value}, {"peerURLs", member.peer_urls}};
  if (learner) json["isLearner"] = true;
  if (!member.name.empty()) json["name"] = member.name;
  const auto client_urls = member.attributes.find(std::string(client_urls_attribute));
  if (client_urls != member.attributes.end() && !client_urls->second.empty())
    json["clientURLs"] = split(client_urls->second);
  if (member.store != StoreId{}) json["storeID"] = to_hex(member.store.value);
  if (member.is_witness) json["isWitness"] = true;
  return json;
}

HttpResponse members_page(const PageContent& content) {
  if (content.membership == nullptr) return plain(503, "this node knows no members yet");
  JsonOutput members = JsonOutput::array();
  for (const Member& member : content.membership->members) {
    members.push_back(
        json_of(member, content.membership->is_learner(member.id), content.client_urls_attribute));
  }
  HttpResponse page{200,
                    {{"Content-Type", "application/json"}, {kCluster, to_string(content.cluster)}},
                    json_text(members) + "\n"};
  if (content.heritage != base::Heritage()) page.headers.add(kHeritage, content.heritage.text());
  if (content.host == NodeId{0}) return page;
  page.headers.add(kAnsweringHost, to_string(content.host));
  if (!content.own_urls.empty()) page.headers.add(kAnsweringUrls, config::join(content.own_urls));
  if (!content.greeting.empty()) page.headers.add(kGreeting, content.greeting);
  return page;
}

Result<Member> member_of(const JsonValue& json, std::string_view client_urls_attribute) {
  const JsonValue& id = field_of(json, "id");
  if (!id.is_number_unsigned() || id == 0)
    return Error(Errc::malformed, "a listed member has no ID");
  Member member;
  member.id = NodeId{id.get<std::uint64_t>()};
  member.name = text_in(field_of(json, "name"));
  member.peer_urls = texts(field_of(json, "peerURLs"));
  if (const auto urls = texts(field_of(json, "clientURLs")); !urls.empty())
    member.attributes.emplace(client_urls_attribute, config::join(urls));
  member.store =
      StoreId{parse_number<std::uint64_t>(text_in(field_of(json, "storeID")), 16).value_or(0)};
  member.is_witness = field_of(json, "isWitness") == true;
  return member;
}

}  // namespace

HttpResponse answer(const HttpRequest& request, const PageContent& content) {
  const bool known = request.target == "/version" || request.target == "/members";
  if (!known) return plain(404, "404 page not found");
  if (request.method != "GET" && request.method != "HEAD") {
    auto response = plain(405, "Method Not Allowed");
    response.headers.add("Allow", "GET, HEAD");
    return response;
  }
  if (request.target == "/members") return members_page(content);
  return {200, {{"Content-Type", "application/json"}}, content.version_json};
}

HttpRequest members_request(const std::string& host) {
  return {"GET", "/members", {{"Host", host}, {"Accept", "application/json"}}};
}

Result<PeerAnswer> read_members(const HttpResponse& response,
                                std::string_view client_urls_attribute) {
  if (response.status != 200) {
    // A node that does not run yet answers so, and so does a proxy whose node is down.
    const bool is_absent = response.status >= 502 && response.status <= 504;
    return Error(is_absent ? Errc::peer_unreachable : Errc::protocol_mismatch,
                 "GET /members returned HTTP status " + std::to_string(response.status) + ": " +
                     sanitized(response.body));
  }
  const auto cluster = parse_number<std::uint64_t>(response.headers.find(kCluster), 16);
  if (!cluster)
    return Error(Errc::malformed, "the response to GET /members has no X-Etcd-Cluster-ID header");
  const auto json = parse_json(response.body);
  if (!json) return json.error();
  if (!json->is_array())
    return Error(Errc::malformed, "the response to GET /members is not a JSON array");

  PeerAnswer remote;
  remote.heritage = base::Heritage::parse(response.headers.find(kHeritage));
  remote.cluster = ClusterId{*cluster};
  remote.host =
      NodeId{parse_number<std::uint64_t>(response.headers.find(kAnsweringHost), 16).value_or(0)};
  if (const auto urls = response.headers.find(kAnsweringUrls); !urls.empty())
    remote.host_urls = split(urls);
  remote.greeting = response.headers.find(kGreeting);
  std::map<NodeId, Member> members;
  for (const JsonValue& item : *json) {
    auto member = member_of(item, client_urls_attribute);
    if (!member) return std::move(member).error();
    const bool is_learner = field_of(item, "isLearner") == true;
    const NodeId id = member->id;
    if (!members.emplace(id, *std::move(member)).second)
      return Error(Errc::malformed, "member " + to_string(id) + " is listed twice");
    auto& list = is_learner ? remote.membership.learners : remote.membership.voters;
    list.insert(std::lower_bound(list.begin(), list.end(), id), id);
  }
  for (auto& [id, member] : members)
    remote.membership.members.push_back(std::move(member));
  return remote;
}

}  // namespace raftkit::transport
