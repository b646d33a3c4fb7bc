#include "maintenance/hash_page.hpp"

#include <charconv>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include <google/protobuf/util/json_util.h>

#include "auth/policy.hpp"
#include "maintenance/hash_kv.hpp"

namespace kvstore {

namespace http = boost::beast::http;
using etcdserverpb::HashKVResponse;
using raftkit::Result;

namespace {

constexpr std::string_view kRevision = "revision=";

std::optional<std::int64_t> revision_in(std::string_view query) {
  if (!query.starts_with(kRevision)) return std::nullopt;
  query.remove_prefix(kRevision.size());
  std::int64_t revision = 0;
  const char* const end = query.data() + query.size();
  const auto read = std::from_chars(query.data(), end, revision);
  // Without a digit it has failed at the end of the text, too.
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return revision;
}

HttpAnswer sentence(http::status status, const std::string& text) {
  return {status, "text/plain; charset=utf-8", text + "\n"};
}

HttpAnswer page_of(const Result<HashKVResponse>& hash) {
  if (hash) {
    HttpAnswer answer{http::status::ok, "application/json", {}};
    google::protobuf::util::JsonPrintOptions options;
    options.preserve_proto_field_names = true;
    (void)google::protobuf::util::MessageToJsonString(*hash, &answer.body, options);
    return answer;
  }
  return sentence(is_damage(hash.error()) ? http::status::internal_server_error
                                          : http::status::service_unavailable,
                  hash.error().message());
}

}  // namespace

HttpPage make_hash_page(const ServiceContext& context) {
  return [&context](const std::string& query, const std::function<void(HttpAnswer)>& done) {
    // No member of 0.2.0 can be in such a cluster. Newer members ask over the peer connection.
    if (context.state_machine.policy()->is_enabled()) {
      return done(sentence(http::status::forbidden,
                           "authentication is enabled; use the HashKV method as root"));
    }
    const auto revision = revision_in(query);
    if (!revision)
      return done(
          sentence(http::status::bad_request, "the query string must contain revision=NUMBER"));
    async_hash_committed(
        context, *revision, mvcc::Hasher::Pace::gentle, [done](const Result<HashKVResponse>& hash) {
          done(page_of(hash));
        });
  };
}

}  // namespace kvstore
