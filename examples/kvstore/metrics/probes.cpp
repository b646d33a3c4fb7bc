#include "metrics/probes.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "http/target.hpp"
#include "json/json.hpp"
#include "rpc/alarms.hpp"

namespace kvstore {

namespace http = boost::beast::http;

namespace {

// A load balancer asks often, and has other members to choose from.
constexpr std::chrono::seconds kHealthLimit{1};
// An orchestrator starts a member again that does not answer: under load that makes things worse.
constexpr std::chrono::seconds kProbeLimit{7};

bool has_value(const std::vector<std::string>& values, const std::string& value) {
  return std::ranges::contains(values, value);
}

/// Returns an empty string if there is no alarm other than those in `excluded`.
std::string raised_alarm(const ServiceContext& context, const std::vector<std::string>& excluded) {
  const std::uint64_t self = context.replica.status().id.value;
  for (const mvcc::Alarm& alarm : alarms_of(context)) {
    // A load balancer must not take sound members out for another's damage.
    const bool names_another = alarm.member != self && alarm.member != kNoMemberNamed;
    if (alarm.kind == etcdserverpb::CORRUPT && names_another) continue;
    const std::string name =
        etcdserverpb::AlarmType_Name(static_cast<etcdserverpb::AlarmType>(alarm.kind));
    if (!has_value(excluded, name)) return "ALARM " + name;
  }
  return {};
}

/// One run of a list of checks, in sequence.
struct Round {
  std::vector<std::pair<std::string, Check>> checks;
  bool is_verbose = false;
  std::function<void(HttpAnswer)> done;
  std::string lines = {};
  bool has_failed = false;
};

void go_on(const std::shared_ptr<Round>& round, std::size_t next) {
  if (next == round->checks.size()) {
    if (round->has_failed)
      return round->done({http::status::service_unavailable, kTextType, round->lines});
    return round->done(
        {http::status::ok, kTextType, (round->is_verbose ? round->lines : "") + "ok\n"});
  }
  const auto& [name, check] = round->checks[next];
  check([round, next, name = name](const std::string& failure) {
    round->has_failed |= !failure.empty();
    round->lines +=
        failure.empty() ? "[+]" + name + " ok\n" : "[-]" + name + " failed: " + failure + "\n";
    go_on(round, next + 1);
  });
}

}  // namespace

void Probes::add_to(std::map<std::string, HttpPage>& pages) {
  pages["/health"] = [this](const std::string& query, const std::function<void(HttpAnswer)>& done) {
    check_health(query, done);
  };
  const auto limited = [this](Check check) { return within(kProbeLimit, io_, std::move(check)); };
  const auto store = limited(serializable_read(context_));
  add_checks(pages, "/livez", {{"serializable_read", store}});
  add_checks(pages,
             "/readyz",
             {{"data_corruption", data_corruption(context_)},
              {"serializable_read", store},
              {"linearizable_read", limited(serves_clients())},
              {"non_learner", non_learner(context_)},
              {"disk_space", disk_space(context_)}});
}

Check Probes::serves_clients() const {
  return [this, read = linearizable_read(context_)](const CheckCallback& done) {
    is_serving_ ? read(done) : done("this member is starting or stopping");
  };
}

void Probes::check_health(const std::string& query, const std::function<void(HttpAnswer)>& done) {
  const CheckCallback answer = [this, done](const std::string& reason) {
    ++(reason.empty() ? health_counts_.successes : health_counts_.failures);
    done(health_answer(reason));
  };
  const std::string raised = raised_alarm(context_, query_values(query, "exclude"));
  if (!raised.empty()) return answer(raised);
  const bool is_local = asks_for_local_health(query);
  if (!is_local && !context_.replica.status().leader) return answer("RAFT NO LEADER");
  const Check read = is_local ? serializable_read(context_) : serves_clients();
  within(kHealthLimit, io_, read)([answer](const std::string& failure) {
    answer(failure.empty() ? "" : "RANGE ERROR:" + failure);
  });
}

bool asks_for_local_health(const std::string& query) {
  return has_value(query_values(query, "serializable"), "true");
}

HttpAnswer health_answer(const std::string& reason) {
  if (reason.empty()) return {http::status::ok, kTextType, R"({"health":"true"})"};
  return {http::status::service_unavailable,
          kTextType,
          R"({"health":"false","reason":)" + json::string_literal(reason) + "}"};
}

void add_checks(std::map<std::string, HttpPage>& pages,
                const std::string& path,
                const NamedChecks& checks) {
  const auto page_of = [](const NamedChecks& all) -> HttpPage {
    return [all](const std::string& query, const std::function<void(HttpAnswer)>& done) {
      const auto excluded = query_values(query, "exclude");
      auto round = std::make_shared<Round>();
      std::copy_if(
          all.begin(), all.end(), std::back_inserter(round->checks), [&](const auto& each) {
            return !has_value(excluded, each.first);
          });
      round->is_verbose = !query_values(query, "verbose").empty();
      round->done = done;
      go_on(round, 0);
    };
  };
  pages[path] = page_of(checks);
  for (const auto& check : checks)
    pages[path + "/" + check.first] = page_of({check});
}

}  // namespace kvstore
