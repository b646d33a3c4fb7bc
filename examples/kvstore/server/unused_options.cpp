#include "server/unused_options.hpp"

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

namespace kvstore {

namespace config = raftkit::config;
using raftkit::Errc;
using raftkit::Error;
using raftkit::LogLevel;
using raftkit::Result;

namespace {

enum class Type : std::uint8_t { text, boolean, number, duration };
/// kvstore's response when the option is set to a value other than its default.
enum class Answer : std::uint8_t { warning, refusal };

struct Unused {
  std::string_view name;
  Type type = Type::text;
  std::string_view default_text;
  std::string_view instead;  ///< the explanation in the warning or error
  Answer answer = Answer::warning;
  std::string_view choices = {};  ///< comma-separated; empty allows any value
};

constexpr std::string_view kBatches = "kvstore writes changes to the store after 1 MiB or 100 ms";
constexpr std::string_view kSizedSteps = "kvstore compacts in steps of about 1 MiB";
constexpr std::string_view kCheckpoints =
    "lease checkpoints are always enabled and always persisted";
constexpr std::string_view kListMembers =
    "kvstore does not support discovery; list the members in --initial-cluster";
constexpr std::string_view kNoDiscovery = "kvstore does not support discovery";
constexpr std::string_view kNoV2 = "kvstore serves only the v3 API";
constexpr std::string_view kNoProxy = "kvstore has no proxy mode";
constexpr std::string_view kNoTraces =
    "kvstore does not export traces; request latencies are in /metrics";
constexpr std::string_view kLevelDb = "kvstore stores its data in LevelDB, not in bbolt";
constexpr std::string_view kSilentPeers =
    "a member closes a peer connection after 5 seconds without incoming data";
constexpr std::string_view kComparison =
    "use --corrupt-check-time, which compares the members' data at any revision";
constexpr std::string_view kNoDowngrade = "kvstore has no downgrades";
constexpr std::string_view kFreesSpace = "compaction frees disk space automatically";
constexpr std::string_view kServesOn = "a member keeps serving during defragmentation";
constexpr std::string_view kNoMlock = "kvstore does not lock its data in memory";
constexpr std::string_view kSharedBuffer = "transactions never copy the store's buffer";
constexpr std::string_view kRotation =
    "kvstore appends to its log files; rotate them with logrotate's copytruncate";
constexpr std::string_view kOwnAddress =
    "the operating system chooses the source address of peer connections";
constexpr std::string_view kWaits = "a member waits for its cluster without a timeout";

constexpr std::array kUnused = {
    Unused{"backend-batch-interval", Type::duration, "0s", kBatches},
    Unused{"backend-batch-limit", Type::number, "0", kBatches},
    Unused{"backend-bbolt-freelist-type", Type::text, "map", kLevelDb},
    Unused{"bootstrap-defrag-threshold-megabytes", Type::number, "0", kFreesSpace},
    Unused{"compaction-batch-limit", Type::number, "0", kSizedSteps},
    Unused{"compaction-sleep-interval", Type::duration, "0s", kSizedSteps},
    Unused{"downgrade-check-time", Type::duration, "5s", kNoDowngrade},
    Unused{"memory-mlock", Type::boolean, "false", kNoMlock},
    Unused{"raft-read-timeout", Type::duration, "5s", kSilentPeers},
    Unused{"raft-write-timeout", Type::duration, "5s", kSilentPeers},
    Unused{"socket-reuse-address", Type::boolean, "false", "kvstore always sets SO_REUSEADDR"},
    Unused{"socket-reuse-port",
           Type::boolean,
           "false",
           "kvstore never shares a port with another process"},
    Unused{"wait-cluster-ready-timeout", Type::duration, "5s", kWaits},

    Unused{"discovery", Type::text, "", kListMembers, Answer::refusal},
    Unused{"discovery-endpoints", Type::text, "", kListMembers, Answer::refusal},
    Unused{"discovery-srv", Type::text, "", kListMembers, Answer::refusal},
    Unused{"discovery-token", Type::text, "", kListMembers, Answer::refusal},
    Unused{"discovery-cacert", Type::text, "", kNoDiscovery},
    Unused{"discovery-cert", Type::text, "", kNoDiscovery},
    Unused{"discovery-dial-timeout", Type::duration, "2s", kNoDiscovery},
    Unused{"discovery-fallback", Type::text, "proxy", kNoDiscovery, Answer::warning, "exit,proxy"},
    Unused{"discovery-insecure-skip-tls-verify", Type::boolean, "false", kNoDiscovery},
    Unused{"discovery-insecure-transport", Type::boolean, "true", kNoDiscovery},
    Unused{"discovery-keepalive-time", Type::duration, "2s", kNoDiscovery},
    Unused{"discovery-keepalive-timeout", Type::duration, "6s", kNoDiscovery},
    Unused{"discovery-key", Type::text, "", kNoDiscovery},
    Unused{"discovery-password", Type::text, "", kNoDiscovery},
    Unused{"discovery-proxy", Type::text, "", kNoDiscovery},
    Unused{"discovery-request-timeout", Type::duration, "5s", kNoDiscovery},
    Unused{"discovery-srv-name", Type::text, "", kNoDiscovery},
    Unused{"discovery-user", Type::text, "", kNoDiscovery},
    Unused{"enable-v2", Type::boolean, "false", kNoV2},
    Unused{"v2-deprecation", Type::text, "", kNoV2},

    Unused{"compact-hash-check-time", Type::duration, "1m", kComparison},
    Unused{"distributed-tracing-address", Type::text, "localhost:4317", kNoTraces},
    Unused{"distributed-tracing-instance-id", Type::text, "", kNoTraces},
    Unused{"distributed-tracing-sampling-rate", Type::number, "0", kNoTraces},
    Unused{"distributed-tracing-service-name", Type::text, "etcd", kNoTraces},
    Unused{"enable-distributed-tracing", Type::boolean, "false", kNoTraces},
    Unused{"enable-pprof",
           Type::boolean,
           "false",
           "/debug/pprof is specific to Go; use perf to profile kvstore"},

    Unused{"enable-log-rotation", Type::boolean, "false", kRotation},
    Unused{"log-rotation-config-json", Type::text, "", kRotation},

    Unused{"proxy",
           Type::text,
           "off",
           "kvstore has no proxy mode and no v2 API; remove the option and connect clients "
           "directly to the members",
           Answer::refusal,
           "off,readonly,on"},
    Unused{"proxy-dial-timeout", Type::number, "1000", kNoProxy},
    Unused{"proxy-failure-wait", Type::number, "5000", kNoProxy},
    Unused{"proxy-read-timeout", Type::number, "0", kNoProxy},
    Unused{"proxy-refresh-interval", Type::number, "30000", kNoProxy},
    Unused{"proxy-write-timeout", Type::number, "5000", kNoProxy},

    Unused{"experimental-backend-bbolt-freelist-type", Type::text, "", kLevelDb},
    Unused{"experimental-bootstrap-defrag-threshold-megabytes", Type::number, "0", kFreesSpace},
    Unused{"experimental-compact-hash-check-enabled", Type::boolean, "false", kComparison},
    Unused{"experimental-compact-hash-check-time", Type::duration, "1m", kComparison},
    Unused{"experimental-compaction-batch-limit", Type::number, "0", kSizedSteps},
    Unused{"experimental-compaction-sleep-interval", Type::duration, "0s", kSizedSteps},
    Unused{"experimental-distributed-tracing-address", Type::text, "localhost:4317", kNoTraces},
    Unused{"experimental-distributed-tracing-instance-id", Type::text, "", kNoTraces},
    Unused{"experimental-distributed-tracing-sampling-rate", Type::number, "0", kNoTraces},
    Unused{"experimental-distributed-tracing-service-name", Type::text, "etcd", kNoTraces},
    Unused{"experimental-downgrade-check-time", Type::duration, "5s", kNoDowngrade},
    Unused{"experimental-enable-distributed-tracing", Type::boolean, "false", kNoTraces},
    Unused{"experimental-enable-lease-checkpoint", Type::boolean, "false", kCheckpoints},
    Unused{"experimental-enable-lease-checkpoint-persist", Type::boolean, "false", kCheckpoints},
    Unused{"experimental-enable-v2v3", Type::text, "", kNoV2},
    Unused{"experimental-memory-mlock", Type::boolean, "false", kNoMlock},
    Unused{"experimental-set-member-localaddr", Type::boolean, "false", kOwnAddress},
    Unused{"experimental-stop-grpc-service-on-defrag", Type::boolean, "false", kServesOn},
    Unused{"experimental-txn-mode-write-with-shared-buffer", Type::boolean, "true", kSharedBuffer},
    Unused{"experimental-wait-cluster-ready-timeout", Type::duration, "5s", kWaits},

    Unused{"log-package-levels", Type::text, "", "--log-level applies to the whole server"},
};

/// Flags of etcd 0.4 to 2.0, which later versions of etcd accept and ignore.
constexpr std::array<std::string_view, 15> kIgnored = {"cluster-active-size",
                                                       "cluster-remove-delay",
                                                       "cluster-sync-interval",
                                                       "config",
                                                       "force",
                                                       "max-result-buffer",
                                                       "max-retry-attempts",
                                                       "peer-election-timeout",
                                                       "peer-heartbeat-interval",
                                                       "retry-interval",
                                                       "snapshot",
                                                       "test.coverprofile",
                                                       "test.outputdir",
                                                       "v",
                                                       "vv"};

/// An option value that owns its variable.
template <class T>
class Owned final : public config::OptionValue {
 public:
  Owned() : value_(config::bind(variable_)) {}

  [[nodiscard]] std::string_view type() const override { return value_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return value_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override { return value_->set(text); }
  [[nodiscard]] std::string text() const override { return value_->text(); }
  void reset() override { value_->reset(); }

 private:
  T variable_{};
  std::unique_ptr<config::OptionValue> value_;
};

std::unique_ptr<config::OptionValue> make_value(Type type) {
  switch (type) {
    case Type::text:
      return std::make_unique<Owned<std::string>>();
    case Type::boolean:
      return std::make_unique<Owned<bool>>();
    case Type::number:
      return std::make_unique<Owned<std::int64_t>>();
    case Type::duration:
      return std::make_unique<Owned<std::chrono::nanoseconds>>();
  }
  return nullptr;
}

/// The value of an unused option, with etcd's type and default.
class UnusedValue final : public config::OptionValue {
 public:
  explicit UnusedValue(const Unused& option) : option_(option), value_(make_value(option.type)) {
    UnusedValue::reset();
  }

  [[nodiscard]] std::string_view type() const override {
    return option_.choices.empty() ? value_->type() : "enum";
  }
  [[nodiscard]] config::FileType file_type() const override { return value_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override {
    const std::string all = "," + std::string(option_.choices) + ",";
    const bool is_choice = all.contains("," + std::string(text) + ",");
    if (!option_.choices.empty() && !is_choice)
      return Error(Errc::invalid_option, "must be one of " + std::string(option_.choices));
    return value_->set(text);
  }
  [[nodiscard]] std::string text() const override { return value_->text(); }
  void reset() override { (void)value_->set(option_.default_text); }

 private:
  const Unused& option_;
  std::unique_ptr<config::OptionValue> value_;
};

/// The value of a flag that needs no value and accepts any.
class IgnoredValue final : public config::OptionValue {
 public:
  [[nodiscard]] std::string_view type() const override { return "any"; }
  [[nodiscard]] config::FileType file_type() const override { return config::FileType::boolean; }
  [[nodiscard]] Result<void> set(std::string_view /*text*/) override { return {}; }
  [[nodiscard]] std::string text() const override { return {}; }
  void reset() override {}
};

Result<void> judge(const Unused& option, const config::OptionTable& table, config::Run& run) {
  const config::OptionRow& row = *table.find(option.name);
  const std::string value = row.value->text();
  if (!run.is_set(option.name) || value == row.option.default_text) return {};
  const std::string given = "--" + std::string(option.name) + "=" + value;
  if (option.answer == Answer::refusal)
    return Error(Errc::invalid_option, given + ": " + std::string(option.instead));
  run.notices.push_back(
      {LogLevel::warn, "option_unused", given + " has no effect: " + std::string(option.instead)});
  return {};
}

/// Refuses the values that etcd refuses, so that a configuration also works after a return to etcd.
Result<void> check_as_etcd(const config::OptionTable& table) {
  const auto value = [&](std::string_view name) { return table.find(name)->value->text(); };
  const std::string checkpoint = "experimental-enable-lease-checkpoint";
  if (value(checkpoint + "-persist") == "true" && value(checkpoint) != "true")
    return Error(
        Errc::invalid_option,
        "--" + checkpoint + "-persist requires --" + checkpoint + ": set both options or neither");
  return {};
}

Result<void> judge_all(const config::OptionTable& table, config::Run& run) {
  if (auto checked = check_as_etcd(table); !checked) return checked;
  for (const Unused& option : kUnused) {
    if (auto judged = judge(option, table, run); !judged) return judged;
  }
  for (const std::string_view name : kIgnored) {
    if (run.is_set(name))
      run.notices.push_back(
          {LogLevel::warn,
           "option_unused",
           "--" + std::string(name) + " has no effect: etcd has also ignored it since 2.0"});
  }
  return {};
}

}  // namespace

void add_unused_options(config::OptionTable& table) {
  for (const Unused& option : kUnused) {
    const bool is_refused = option.answer == Answer::refusal;
    table.add(
        {.name = std::string(option.name),
         .group = is_refused ? "Not supported" : "Ignored",
         .help = (is_refused ? "Refused: " : "Has no effect: ") + std::string(option.instead) + ".",
         .scope = config::OptionScope::never,
         .is_refused = is_refused},
        std::make_unique<UnusedValue>(option));
  }
  for (const std::string_view name : kIgnored) {
    table.add({.name = std::string(name),
               .group = "Ignored",
               .help = "Has no effect: etcd has also ignored it since 2.0.",
               .file_key = std::string(config::kNoFileKey),
               .scope = config::OptionScope::never},
              std::make_unique<IgnoredValue>());
  }
  table.add_check([&table](config::Run& run) { return judge_all(table, run); });
}

}  // namespace kvstore
