// One state machine behind each kind of Service.
#pragma once

#include <boost/system/error_code.hpp>

#include "raftkit/prometheus.hpp"

#include "unit/service/services.hpp"

namespace raftkit::test::deployed {

inline constexpr std::size_t kMebibyte = 1 << 20;

/// What a test and its state machines share.
struct Probes {
  std::atomic<int> queries = 0;  ///< of a size, that have begun
  Barrier barrier;
};

/// Counts its commands. A number as a question asks for an answer of that size.
class Probed final : public CounterMachine {
 public:
  explicit Probed(Probes& probes) : probes_(probes) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    CounterMachine::apply(commands, last, results);
    for (std::size_t at = 0; at < commands.size(); ++at) {
      if (commands[at].payload.view() == "huge") results[at] = filler(65 * kMebibyte);
    }
  }
  [[nodiscard]] CommandVersions command_versions() const override {
    return {.of = [](const Bytes& command) { return command.view() == "new" ? 1U : 0U; }};
  }
  [[nodiscard]] Result<Bytes> answer_query(const Bytes& question) const override {
    const std::string text(question.view());
    if (text.empty()) return Bytes::copy_of(std::to_string(count));
    if (text == "own")
      return Error(make_error_code(boost::system::errc::permission_denied), "not yours");
    if (text == "errc") return Error(Errc::not_found, "no such key");
    if (text == "throw") throw std::runtime_error("broken");
    if (text == "wait") {
      probes_.barrier.pass();
      return Bytes();
    }
    ++probes_.queries;
    return filler(std::stoull(text));
  }

  static Bytes filler(std::size_t size) { return Bytes::copy_of(std::string(size, 'a')); }

 private:
  Probes& probes_;
};

enum class Mode : std::uint8_t { member, host, placed, placed_elsewhere };

/// Service 0 has the only replica of group 0.
class Deployment {
 public:
  /// The election timeout is that of two hosts, which repeat their calls if one of them is silent.
  explicit Deployment(Mode mode, bool has_sessions = true, int timeout_milliseconds = 1'000)
      : caller_(mode == Mode::placed_elsewhere ? 1 : 0), timeout_(timeout_milliseconds) {
    services.machine = [this, has_sessions](const auto&) {
      std::unique_ptr<StateMachine> machine = std::make_unique<Probed>(probes);
      return has_sessions ? with_sessions(std::move(machine)) : std::move(machine);
    };
    if (mode == Mode::member) {
      LaunchOptions options = services.member(0);
      options.metrics = metrics.make_sink("test");
      services.start(0, options);
    }
    for (std::size_t each = 0; mode != Mode::member && each <= caller_; ++each)
      start_host(each, mode != Mode::host);
    wait_until([this] { return caller().query({}).has_value(); });
  }

  Service& caller() { return services[caller_]; }
  [[nodiscard]] std::size_t caller_number() const { return caller_; }

  Probes probes;
  Metrics metrics;  ///< of the caller
  Services services{1};

 private:
  void start_host(std::size_t number, bool is_placed) {
    HostLaunchOptions options = services.host(number);
    if (caller_ > 0) options.member.election_timeout = timeout_;
    if (number == caller_) options.metrics = metrics.make_sink("test");
    if (is_placed) options.placement = {.groups = 1, .replicas = 1};
    Service& host = services.start(number, options);
    if (!is_placed) must(host.start_replica({}, {host.founding_hosts()}));
    if (number == caller_) return;
    wait_until([&] { return host.query({}).has_value(); });
    must(host.pause_placement());
  }

  std::size_t caller_;
  config::Milliseconds timeout_;
};

}  // namespace raftkit::test::deployed
