#include "server/other_names.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include <boost/algorithm/string/trim.hpp>

namespace kvstore {

namespace config = raftkit::config;
using raftkit::Errc;
using raftkit::Error;
using raftkit::LogLevel;
using raftkit::Result;

namespace {

/// Adds `other` as an alias for the option `name`. Both set `variable`.
template <class T, class... Bounds>
void add_name(config::OptionTable& table,
              const std::string& other,
              const std::string& name,
              T& variable,
              Bounds... bounds) {
  table.add({.name = other,
             .group = "Experimental",
             .help = "Alias for --" + name + ", as etcd 3.4 and 3.5 name it."},
            config::bind(variable, bounds...));
}

void warn(config::Run& run, std::string text) {
  run.notices.push_back({LogLevel::warn, "option_deprecated", std::move(text)});
}

// --- the log

void add_log_names(config::OptionTable& table, ServerOptions& options) {
  table.add(
      {.name = "log-format",
       .group = "Logging",
       .help = "Log format as etcd 3.6 names it: json or console (text). It overrides --logger."},
      config::bind_plain(options.log_format));
  table.add({.name = "log-output",
             .group = "Deprecated",
             .help = "etcd 3.3's name for --log-outputs. If both are set, --log-outputs applies."},
            config::bind_plain(options.log_output));
  table.add({.name = "debug", .group = "Deprecated", .help = "Alias for --log-level=debug."},
            config::bind(options.debug));
  table.add_check([&options](config::Run& run) -> Result<void> {
    config::MemberOptions& member = options.member;
    if (options.log_format == "json") {
      member.logger = "zap";
    } else if (options.log_format == "console") {
      member.logger = "console";
    } else if (!options.log_format.empty()) {
      return Error(Errc::invalid_option,
                   "--log-format=" + options.log_format + ": must be json or console");
    }
    if (run.is_set("log-output")) {
      warn(run, "--log-output is deprecated: use --log-outputs");
      if (!run.is_set("log-outputs")) member.log_outputs = options.log_output;
    }
    if (options.debug) {
      warn(run, "--debug is deprecated: use --log-level=debug");
      member.log_level = "debug";
    }
    return {};
  });
}

// --- the gates of etcd 3.6

constexpr std::string_view kInitialCheck = "InitialCorruptCheck";
constexpr std::array<std::string_view, 10> kOtherGates = {"AllAlpha",
                                                          "AllBeta",
                                                          "CompactHashCheck",
                                                          "FastLeaseKeepAlive",
                                                          "LeaseCheckpoint",
                                                          "LeaseCheckpointPersist",
                                                          "PriorityRequest",
                                                          "SetMemberLocalAddr",
                                                          "StopGRPCServiceOnDefrag",
                                                          "TxnModeWriteWithSharedBuffer"};

/// A list that each occurrence of the flag appends to, like --feature-gates in etcd.
class GrowingList final : public config::OptionValue {
 public:
  explicit GrowingList(std::vector<std::string>& all) : all_(all) {}

  [[nodiscard]] std::string_view type() const override { return parser_->type(); }
  [[nodiscard]] config::FileType file_type() const override { return parser_->file_type(); }
  [[nodiscard]] Result<void> set(std::string_view text) override {
    if (auto parsed = parser_->set(text); !parsed) return parsed;
    all_.append_range(latest_);
    latest_ = all_;  // for text()
    return {};
  }
  [[nodiscard]] std::string text() const override { return parser_->text(); }
  void reset() override {
    all_.clear();
    parser_->reset();
  }

 private:
  std::vector<std::string>& all_;
  std::vector<std::string> latest_;
  const std::unique_ptr<config::OptionValue> parser_ = config::bind_plain(latest_);
};

Result<void> set_gate(const std::string& text, ServerOptions& options, config::Run& run) {
  const auto refused = [&](const std::string& why) {
    return Error(Errc::invalid_option, "--feature-gates: " + text + ": " + why);
  };
  const std::size_t equals = text.find('=');
  const std::string name = boost::algorithm::trim_copy(text.substr(0, equals));
  const std::string value =
      equals == std::string::npos ? "" : boost::algorithm::trim_copy(text.substr(equals + 1));
  if (name.empty() && equals == std::string::npos) return {};
  bool is_on = false;
  if (!config::bind(is_on)->set(value))
    return refused("write " + name + "=true or " + name + "=false");
  if (name == kInitialCheck) {
    options.initial_corrupt_check = is_on;
    return {};
  }
  if (!std::ranges::contains(kOtherGates, name))
    return refused("unknown feature gate: correct its name or remove it");
  run.notices.push_back(
      {LogLevel::warn, "option_unused", "--feature-gates: " + text + " has no effect"});
  return {};
}

void add_gates(config::OptionTable& table, ServerOptions& options) {
  table.add({.name = "feature-gates",
             .group = "Experimental",
             .help = "Comma-separated feature gates, each written as Name=true or Name=false. The "
                     "flag may be repeated. InitialCorruptCheck is equivalent to "
                     "--experimental-initial-corrupt-check. The other gates of etcd 3.6 and 3.7 "
                     "have no effect."},
            std::make_unique<GrowingList>(options.feature_gates));
  table.add_check([&options](config::Run& run) -> Result<void> {
    for (const std::string& gate : options.feature_gates) {
      if (auto set = set_gate(gate, options, run); !set) return set;
    }
    return {};
  });
}

}  // namespace

void add_other_names(config::OptionTable& table, ServerOptions& options) {
  add_log_names(table, options);
  add_gates(table, options);
  add_name(table,
           "experimental-corrupt-check-time",
           "corrupt-check-time",
           options.corrupt_check_time,
           config::Bounds<std::chrono::nanoseconds>{std::chrono::nanoseconds(0), std::nullopt});
  add_name(table,
           "experimental-watch-progress-notify-interval",
           "watch-progress-notify-interval",
           options.watch_progress_interval);
  add_name(table,
           "experimental-warning-apply-duration",
           "warning-apply-duration",
           options.warning_apply_duration);
  add_name(table,
           "experimental-warning-unary-request-duration",
           "warning-unary-request-duration",
           options.warning_request_duration);
  table.add(
      {.name = "peer-skip-client-san-verification",
       .group = "Security",
       .help = "Alias for --experimental-peer-skip-client-san-verification, as etcd 3.6 names it."},
      config::bind(options.member.skip_peer_san_verification));
  add_name(table, "experimental-max-learners", "max-learners", options.max_learners);
  add_name(table,
           "experimental-snapshot-catchup-entries",
           "snapshot-catchup-entries",
           options.member.snapshot_catchup_entries);
}

}  // namespace kvstore
