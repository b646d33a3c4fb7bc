// A test fixture of launched data members and witnesses, on memory disks and loopback ports.
#pragma once

#include <sstream>

#include "inspect/print.hpp"
#include "support/reserved_urls.hpp"
#include "unit/backup/members.hpp"

namespace raftkit::launch_witness_test {

/// Returns the message of the error, or "accepted".
template <class Value>
std::string refusal(const Result<Value>& result) {
  return result ? "accepted" : result.error().message();
}

/// Polls until `is_done` returns true, and fails the test if that takes too long.
inline void await(const std::function<bool()>& is_done) {
  const auto end = std::chrono::steady_clock::now() + test::kPatience;
  while (!is_done()) {
    if (std::chrono::steady_clock::now() > end) FAIL("the condition did not become true");
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
}

/// Keeps "event: text" of each log line. Thread-safe.
class Transcript final : public LogSink {
 public:
  [[nodiscard]] bool enabled(LogLevel /*level*/) const override { return true; }
  void write(const LogRecord& record) override {
    const std::lock_guard lock(mutex_);
    text_.append(record.event).append(": ").append(record.text).append("\n");
  }
  [[nodiscard]] bool has(const std::string& part) const {
    const std::lock_guard lock(mutex_);
    return text_.find(part) != std::string::npos;
  }

 private:
  mutable std::mutex mutex_;  // guards text_
  std::string text_;
};

/// The founders m0, m1 and so on, and room for one more member. All run on one thread.
class Sites {
 public:
  static constexpr NodeId kAdded{0x99};

  explicit Sites(std::size_t founders, std::vector<std::string> witnesses = {})
      : reserved_(founders + 1), witnesses_(std::move(witnesses)), members_(founders + 1) {}
  Sites(const Sites&) = delete;
  Sites(Sites&&) = delete;
  Sites& operator=(const Sites&) = delete;
  Sites& operator=(Sites&&) = delete;
  ~Sites() {
    context_.stop();
    thread_.join();
  }

  /// Returns the options of member `self`. The last member joins as a witness.
  LaunchOptions options(std::size_t self) {
    LaunchOptions options;
    options.disk = &disk(self);
    options.log_sink = members_[self].log;
    options.attributes.emplace(kClientUrlsAttribute, "http://127.0.0.1:1");
    config::MemberOptions& member = options.member;
    member.name = "m" + std::to_string(self);
    member.data_dir = "/data";
    member.listen_peer_urls = config::parse_url_list(urls_[self]).value();
    member.initial_advertise_peer_urls = member.listen_peer_urls;
    member.initial_cluster.clear();
    for (std::size_t i = 0; i + 1 < urls_.size(); ++i)
      member.initial_cluster += "m" + std::to_string(i) + "=" + urls_[i] + ",";
    member.initial_witnesses = witnesses_;
    const bool joins = self + 1 == urls_.size();
    if (joins) member.initial_join = config::parse_url_list(urls_[0]).value();
    member.witness = joins || std::ranges::count(witnesses_, member.name) > 0;
    member.heartbeat_interval = config::Milliseconds(20);
    member.election_timeout = config::Milliseconds(200);
    if (!member.witness) options.state_machine = make_machine;
    return options;
  }

  /// Returns the same options for a data member.
  LaunchOptions data_options(std::size_t self) {
    LaunchOptions changed = options(self);
    changed.member.witness = false;
    changed.state_machine = make_machine;
    return changed;
  }

  Result<void> start(std::size_t self, LaunchOptions options) {
    auto instance = launch(executor(), std::move(options));
    if (!instance) return instance.error();
    members_[self].instance = *std::move(instance);
    return {};
  }
  void start(std::size_t self) { REQUIRE(refusal(start(self, options(self))) == "accepted"); }

  /// Starts all founders, and waits until the first one knows that each has published itself.
  void found() {
    for (std::size_t self = 0; self + 1 < urls_.size(); ++self)
      start(self);
    for (std::size_t self = 0; self + 1 < urls_.size(); ++self)
      await_published(self);
  }

  void await_published(std::size_t self) {
    await([&] { return node(self).status().published && !described(self).name.empty(); });
  }

  void stop(std::size_t self) {
    const auto stopped = std::make_shared<std::promise<void>>();
    node(self).async_stop([stopped](error_code) { stopped->set_value(); });
    test::get(stopped->get_future());
    members_[self].instance.reset();
  }

  /// Adds the last member under the ID kAdded.
  void add(MemberOperation operation) {
    const MembershipChange change{.steps = {{operation, {kAdded, "", {urls_.back()}}}}};
    await([&] {
      const auto done = std::make_shared<std::promise<void>>();
      node(0).async_change_membership(
          change, [done](error_code, const MembershipPtr&) { done->set_value(); });
      test::get(done->get_future());
      return node(0).status().membership->contains(kAdded);
    });
  }

  /// Commits `command` at least `count` times through the first member.
  void propose(const std::string& command, std::size_t count) {
    const auto committed = std::make_shared<std::atomic<std::size_t>>(0);
    await([&] {
      const auto answered = std::make_shared<std::atomic<std::size_t>>(0);
      const std::size_t missing = count - *committed;
      for (std::size_t i = 0; i < missing; ++i) {
        node(0).async_propose(Bytes::copy_of(command),
                              [committed, answered](error_code failed, const ProposeResult&) {
                                if (!failed) ++*committed;
                                ++*answered;
                              });
      }
      await([&] { return *answered == missing; });
      return *committed == count;
    });
  }

  void await_caught_up(std::size_t self) {
    const Index commit = node(0).status().commit;
    await([&] { return node(self).status().applied >= commit; });
  }

  /// Returns what the first member knows about member `self`, which must be running.
  Member described(std::size_t self) {
    const MembershipPtr members = node(0).status().membership;
    const Member* const found = members->find(node(self).status().id);
    return found == nullptr ? Member{} : *found;
  }

  /// Returns what raftkit-inspect finds in the directory of a stopped member.
  inspect::Report report(std::size_t self) {
    const inspect::InspectOptions everything{.directory = "/data",
                                             .is_thorough = true,
                                             .entries = inspect::Range{Index{1}, Index{1'000'000}}};
    return inspect::inspect(disk(self), everything).value();
  }

  Instance& instance(std::size_t self) { return *members_[self].instance; }
  Node& node(std::size_t self) { return instance(self).node(); }
  testing::MemoryDisk& disk(std::size_t self) { return members_[self].disk; }
  [[nodiscard]] const Transcript& log(std::size_t self) const { return *members_[self].log; }
  [[nodiscard]] const std::string& url(std::size_t self) const { return urls_[self]; }
  boost::asio::any_io_executor executor() { return context_.get_executor(); }

 private:
  struct Launched {
    testing::MemoryDisk disk;
    std::shared_ptr<Transcript> log = std::make_shared<Transcript>();
    std::unique_ptr<Instance> instance;
  };

  static Result<std::unique_ptr<StateMachine>> make_machine(const StateMachineHome& /*home*/) {
    return std::unique_ptr<StateMachine>(std::make_unique<test::Machine>());
  }

  test::ReservedUrls reserved_;
  std::vector<std::string> urls_ = reserved_.urls();
  std::vector<std::string> witnesses_;
  boost::asio::io_context context_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> guard_{
      context_.get_executor()};
  std::vector<Launched> members_;
  std::thread thread_{[this] { context_.run(); }};
};

inline std::string text_of(const inspect::Report& report) {
  std::ostringstream out;
  inspect::print_text(out, report);
  return out.str();
}

inline std::string json_of(const inspect::Report& report) {
  std::ostringstream out;
  inspect::print_json(out, report);
  return out.str();
}

}  // namespace raftkit::launch_witness_test
