#include "transport/http/handshake.hpp"

#include <algorithm>
#include <optional>

#include "raftkit/detail/text.hpp"

#include "base/text/text.hpp"
#include "transport/remote_error.hpp"
#include "transport/url.hpp"

namespace raftkit::transport {

namespace {

constexpr std::string_view kProtocol = "raftkit/1";
constexpr std::string_view kStreamTarget = "/raftkit/stream";
constexpr std::string_view kSnapshotTarget = "/raftkit/snapshot";

constexpr const char* kCluster = "X-Etcd-Cluster-ID";
constexpr const char* kFrom = "X-Server-From";
constexpr const char* kTo = "X-Raft-To";
constexpr const char* kStore = "X-Raftkit-Store";
constexpr const char* kCalleeStore = "X-Raftkit-Callee-Store";
constexpr const char* kOrigins = "X-Raftkit-Origins";
constexpr const char* kReplaced = "X-Raftkit-Replaced";
constexpr const char* kSide = "X-Raftkit-Side";
constexpr const char* kSeeksFounder = "X-Raftkit-Seeks-Founder";
constexpr const char* kVersion = "X-Raftkit-Version";
constexpr const char* kNonce = "X-Raftkit-Nonce";
constexpr const char* kProgram = "X-Raftkit-Program";
constexpr const char* kFounders = "X-Raftkit-Founders";
constexpr const char* kProcess = "X-Raftkit-Process";
constexpr const char* kIdleTimeout = "X-Raftkit-Idle-Timeout";
constexpr const char* kKnowsUpTo = "X-Raftkit-Knows-Up-To";
constexpr const char* kPeerUrls = "X-PeerURLs";
constexpr const char* kRecorded = "X-Raftkit-Recorded";
constexpr const char* kFallback = "X-Raftkit-Fallback";
/// This node would try them all.
constexpr std::size_t kMaxUrls = 16;
constexpr std::size_t kMaxUrlBytes = 300;
constexpr const char* kError = "X-Raftkit-Error";

/// Reads several headers and remembers the first that is missing or no number.
class HeaderReader {
 public:
  explicit HeaderReader(const HttpHeaders& headers) : headers_(headers) {}

  std::uint64_t id(const char* name) {
    return value(name, parse_number<std::uint64_t>(headers_.find(name), 16));
  }
  /// These two return 0 if the header is missing.
  std::uint64_t optional_id(const char* name) { return headers_.find(name).empty() ? 0 : id(name); }
  std::uint32_t optional_number(const char* name) {
    const std::string_view text = headers_.find(name);
    return text.empty() ? 0 : value(name, parse_number<std::uint32_t>(text));
  }
  std::vector<std::uint64_t> origins(const char* name) {
    std::vector<std::uint64_t> all;
    for (const std::string& each : split(headers_.find(name))) {
      const auto origin = parse_number<std::uint64_t>(each, 16);
      if (value(name, origin) != 0 && all.size() < kMostOrigins) all.push_back(origin.value_or(0));
    }
    return all;
  }
  /// "1" or "1-3".
  VersionRange versions(const char* name) {
    const std::string_view text = headers_.find(name);
    const auto dash = text.find('-');
    const auto min = parse_number<std::uint32_t>(text.substr(0, dash));
    const auto max =
        dash == std::string_view::npos ? min : parse_number<std::uint32_t>(text.substr(dash + 1));
    const bool valid = min && max && *min >= 1 && *min <= *max;
    value(name, valid ? min : std::nullopt);
    return valid ? VersionRange{*min, *max} : VersionRange{};
  }
  [[nodiscard]] Result<void> result() const {
    if (bad_.empty()) return {};
    return Error(Errc::malformed,
                 "header " + bad_ + " is missing or not a number: \"" +
                     sanitized(headers_.find(bad_)) + "\"");
  }

 private:
  template <class Number>
  Number value(const char* name, std::optional<Number> number) {
    if (!number && bad_.empty()) bad_ = name;
    return number.value_or(0);
  }

  const HttpHeaders& headers_;
  std::string bad_;
};

std::string text_of(VersionRange versions) {
  return format_text("{}-{}", versions.min, versions.max);
}

std::string text_of(const std::vector<std::uint64_t>& origins) {
  std::vector<std::string> texts;
  texts.reserve(origins.size());
  for (const std::uint64_t each : origins)
    texts.push_back(to_hex(each));
  return config::join(texts);
}

Result<std::vector<std::string>> read_urls(const HttpRequest& request, const char* header) {
  auto urls = split(request.headers.find(header));
  if (!fit_a_handshake(urls)) {
    return Error(
        Errc::malformed,
        format_text(
            "{}: more than {} URLs, or one of more than {} bytes", header, kMaxUrls, kMaxUrlBytes));
  }
  return urls;
}

unsigned status_of(const Error& why) {
  if (why == Errc::peer_not_found) return 404;
  if (why == Errc::already_exists || why == Errc::store_mismatch || why == Errc::duplicate_member)
    return 409;
  if (why == Errc::malformed) return 400;
  if (why == Errc::overloaded || why == Errc::stopped) return 503;
  return 412;
}

/// The same sentence on both sides, with what an operator should compare.
Error cluster_mismatch(NodeId left, ClusterId lefts, NodeId right, ClusterId rights) {
  return {Errc::cluster_mismatch,
          "cluster ID mismatch: member " + to_string(left) + " belongs to cluster " +
              to_string(lefts) + ", member " + to_string(right) + " to cluster " +
              to_string(rights) +
              "; compare --initial-cluster and --initial-cluster-token of both, their "
              "--initial-witnesses, and the backup or initial data from which each one started"};
}

/// Releases up to 0.4.0 do not name their process.
Error too_old(NodeId member) {
  return {Errc::protocol_mismatch,
          "member " + to_string(member) +
              " runs raftkit 0.4.0 or earlier, which is too old for this cluster; stop all "
              "members, upgrade them, and start them again"};
}

}  // namespace

Hello make_hello(
    const LocalIdentity& self, NodeId to, StreamKind kind, Index knows_up_to, std::uint64_t nonce) {
  return {kind,
          self.cluster,
          self.node,
          to,
          self.store,
          kSupportedVersions,
          nonce,
          knows_up_to,
          self.peer_urls};
}

bool fit_a_handshake(const std::vector<std::string>& urls) {
  const auto is_long = [](const std::string& url) { return url.size() > kMaxUrlBytes; };
  return urls.size() <= kMaxUrls && std::none_of(urls.begin(), urls.end(), is_long);
}

bool is_upgrade(const HttpRequest& request) {
  return request.target == kStreamTarget || request.target == kSnapshotTarget;
}

HttpRequest to_request(const Hello& hello, const std::string& host) {
  const bool is_snapshot = hello.kind == StreamKind::snapshot;
  return {"GET",
          std::string(is_snapshot ? kSnapshotTarget : kStreamTarget),
          {{"Host", host},
           {"Connection", "Upgrade"},
           {"Upgrade", std::string(kProtocol)},
           {kCluster, to_string(hello.cluster)},
           {kFrom, to_string(hello.from)},
           {kTo, to_string(hello.to)},
           {kStore, to_hex(hello.store.value)},
           {kVersion, text_of(hello.versions)},
           {kNonce, to_hex(hello.nonce)},
           {kProgram, std::to_string(hello.program_version)},
           {kFounders, to_hex(hello.founding_digest)},
           {kProcess, to_hex(hello.process)},
           {kKnowsUpTo, to_hex(hello.knows_up_to.value)},
           {kPeerUrls, config::join(hello.peer_urls)},
           {kRecorded, hello.are_urls_recorded ? "1" : "0"},
           {kFallback, config::join(hello.fallback_urls)},
           {kCalleeStore, to_hex(hello.callee_store.value)},
           {kOrigins, text_of(hello.origins)},
           {kReplaced, text_of(hello.replaced)},
           {kSide, to_hex(hello.side)},
           {kSeeksFounder, hello.seeks_founder ? "1" : "0"}}};
}

Result<Hello> read_hello(const HttpRequest& request) {
  if (request.method != "GET" || request.has_body)
    return Error(Errc::malformed, "an HTTP upgrade request must be a GET without a body");
  if (request.headers.find("Upgrade") != kProtocol) {
    return Error(Errc::protocol_mismatch,
                 "this node supports the protocol " + std::string(kProtocol) +
                     ", but the request asks for \"" + sanitized(request.headers.find("Upgrade")) +
                     "\"");
  }
  HeaderReader reader(request.headers);
  Hello hello;
  hello.kind = request.target == kSnapshotTarget ? StreamKind::snapshot : StreamKind::messages;
  hello.cluster = ClusterId{reader.id(kCluster)};
  hello.from = NodeId{reader.id(kFrom)};
  hello.to = NodeId{reader.id(kTo)};
  hello.store = StoreId{reader.id(kStore)};
  hello.callee_store = StoreId{reader.optional_id(kCalleeStore)};
  hello.origins = reader.origins(kOrigins);
  hello.replaced = reader.origins(kReplaced);
  hello.side = reader.optional_id(kSide);
  hello.seeks_founder = request.headers.find(kSeeksFounder) == "1";
  hello.versions = reader.versions(kVersion);
  hello.nonce = reader.id(kNonce);
  hello.program_version = reader.optional_number(kProgram);
  hello.founding_digest = reader.optional_id(kFounders);
  hello.process = reader.optional_id(kProcess);
  hello.knows_up_to = Index{reader.id(kKnowsUpTo)};
  if (auto read = reader.result(); !read) return std::move(read).error();
  auto peer_urls = read_urls(request, kPeerUrls);
  if (!peer_urls) return std::move(peer_urls).error();
  hello.peer_urls = *std::move(peer_urls);
  hello.are_urls_recorded = request.headers.find(kRecorded) == "1";
  auto fallback_urls = read_urls(request, kFallback);
  if (!fallback_urls) return std::move(fallback_urls).error();
  hello.fallback_urls = *std::move(fallback_urls);
  return hello;
}

Result<std::uint32_t> check(const Hello& hello, const LocalIdentity& self, VersionRange spoken) {
  if (hello.cluster != self.cluster) {
    return cluster_mismatch(hello.from, hello.cluster, self.node, self.cluster);
  }
  if (hello.to != self.node) {
    return Error(Errc::member_mismatch,
                 "member " + to_string(hello.from) + " tried to connect to member " +
                     to_string(hello.to) + ", but this is member " + to_string(self.node));
  }
  if (hello.from == self.node) {
    return Error(Errc::member_mismatch,
                 "a peer connected with the ID " + to_string(self.node) +
                     ", which is this member's own: two nodes were started as the same member");
  }
  if (hello.from == NodeId{})
    return Error(Errc::member_mismatch, "the connecting peer sent no member ID");
  if (hello.process == 0) return too_old(hello.from);
  const std::uint32_t version = std::min(hello.versions.max, spoken.max);
  if (version < hello.versions.min || version < spoken.min) {
    return Error(Errc::protocol_mismatch,
                 "member " + to_string(hello.from) + " speaks protocol versions " +
                     text_of(hello.versions) + ", member " + to_string(self.node) + " speaks " +
                     text_of(spoken));
  }
  return version;
}

HttpResponse to_response(const Welcome& welcome) {
  return {101,
          {{"Connection", "Upgrade"},
           {"Upgrade", std::string(kProtocol)},
           {kCluster, to_string(welcome.cluster)},
           {kFrom, to_string(welcome.from)},
           {kStore, to_hex(welcome.store.value)},
           {kVersion, std::to_string(welcome.version)},
           {kNonce, to_hex(welcome.nonce)},
           {kProgram, std::to_string(welcome.program_version)},
           {kProcess, to_hex(welcome.process)},
           {kIdleTimeout, std::to_string(welcome.idle_timeout_milliseconds)}},
          ""};
}

HttpResponse refusal(const Error& why, const LocalIdentity& self, VersionRange spoken) {
  return {status_of(why),
          {{"Content-Type", "text/plain; charset=utf-8"},
           {kCluster, to_string(self.cluster)},
           {kFrom, to_string(self.node)},
           {kVersion, text_of(spoken)},
           {kError, std::string(name_of(why))}},
          why.message() + "\n"};
}

Result<Welcome> read_welcome(const HttpResponse& response, const Hello& hello) {
  const std::string_view error = response.headers.find(kError);
  if (!error.empty()) {
    const Errc code = errc_named(error, Errc::protocol_mismatch);
    // The member that was called runs, and doubts the caller. It must not pass for a stranger at a
    // dead member's address.
    const bool doubts_caller = code == Errc::member_mismatch && hello.from != NodeId{} &&
                               hello.to != hello.from &&
                               response.headers.find(kFrom) == to_string(hello.to);
    return Error(doubts_caller ? Errc::protocol_mismatch : code, sanitized(response.body));
  }
  // This is how tls::Channel answers plain HTTP.
  if (response.status == 400 && response.body.starts_with("this port uses TLS")) {
    return Error(Errc::protocol_mismatch,
                 "this port uses TLS, but the member list has an http URL for it. A leader records "
                 "the new URL. If there is no leader, restart the members with their http peer "
                 "URLs, and change one member at a time to https");
  }
  if (response.status != 101 || response.headers.find("Upgrade") != kProtocol) {
    return Error(Errc::protocol_mismatch,
                 "this is not a raftkit peer port: it returned HTTP status " +
                     std::to_string(response.status) + " to " + std::string(kProtocol));
  }
  HeaderReader reader(response.headers);
  Welcome welcome;
  welcome.cluster = ClusterId{reader.id(kCluster)};
  welcome.from = NodeId{reader.id(kFrom)};
  welcome.store = StoreId{reader.id(kStore)};
  welcome.version = reader.versions(kVersion).max;
  welcome.nonce = reader.id(kNonce);
  welcome.idle_timeout_milliseconds = reader.optional_number(kIdleTimeout);
  welcome.program_version = reader.optional_number(kProgram);
  welcome.process = reader.optional_id(kProcess);
  if (auto read = reader.result(); !read) return std::move(read).error();

  if (welcome.cluster != hello.cluster) {
    return cluster_mismatch(welcome.from, welcome.cluster, hello.from, hello.cluster);
  }
  if (welcome.from != hello.to) {
    return Error(Errc::member_mismatch,
                 "member " + to_string(hello.to) + " was expected at this URL, but member " +
                     to_string(welcome.from) + " answered");
  }
  if (welcome.process == 0) return too_old(welcome.from);
  if (welcome.version < hello.versions.min || welcome.version > hello.versions.max) {
    return Error(Errc::protocol_mismatch,
                 "member " + to_string(welcome.from) + " chose protocol version " +
                     std::to_string(welcome.version) + ", but this node offered " +
                     text_of(hello.versions));
  }
  return welcome;
}

PeerReport::By refused_by(const HttpResponse& response, const Hello& hello) {
  const std::string_view error = response.headers.find(kError);
  if (error.empty()) return PeerReport::By::us;
  if (error == name_of(Errc::history_mismatch)) return PeerReport::By::peer;
  HeaderReader reader(response.headers);
  const NodeId from{reader.id(kFrom)};
  return reader.result() && from == hello.to ? PeerReport::By::peer : PeerReport::By::us;
}

}  // namespace raftkit::transport
