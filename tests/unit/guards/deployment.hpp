// One group on real files and TCP, started in any of the four ways that raftkit offers.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/thread_pool.hpp>

#include "raftkit/launch_host.hpp"

#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"
#include "unit/host/parts.hpp"

namespace raftkit::test::guards {

enum class Path : std::uint8_t { node, launch, host, launch_host };

inline constexpr GroupId kGroup{7};

/// Returns whether the condition comes to hold within 30 s.
[[nodiscard]] bool eventually(const std::function<bool()>& condition);

/// Calls `start` with a handler, and returns the first value that the handler gets.
template <class Value = error_code, class Start>
Value outcome_of(const Start& start) {
  const auto promise = std::make_shared<std::promise<Value>>();
  start([promise](Value value, const auto&...) { promise->set_value(std::move(value)); });
  return promise->get_future().get();
}

/// Keeps the names of the events. Thread-safe.
class Events final : public LogSink {
 public:
  [[nodiscard]] bool enabled(LogLevel /*level*/) const override { return true; }
  void write(const LogRecord& record) override {
    const std::lock_guard lock(mutex_);
    names_.emplace(record.event);
  }
  [[nodiscard]] bool has(const std::string& name) const {
    const std::lock_guard lock(mutex_);
    return names_.contains(name);
  }

 private:
  mutable std::mutex mutex_;  // guards names_
  std::set<std::string> names_;
};

/// How one member starts.
struct Setup {
  std::size_t founders = 3;
  bool has_witness = false;  ///< member 2 is one
  std::function<std::unique_ptr<StateMachine>()> machine = [] {
    return std::make_unique<TextMachine>();
  };
  std::function<void(NodeOptions&)> tune = [](NodeOptions&) {};
  SeedFactory seed = {};                   ///< not for Path::node
  bool forces = false;                     ///< not for Path::node
  std::shared_ptr<LogSink> log = nullptr;  ///< null: Deployment::events()
  std::shared_ptr<MetricsSink> metrics = nullptr;
  HealthOptions health = {};
};

/// Members are numbered from 0.
class Deployment {
 public:
  explicit Deployment(Path path) : path_(path) {}
  Deployment(const Deployment&) = delete;
  Deployment(Deployment&&) = delete;
  Deployment& operator=(const Deployment&) = delete;
  Deployment& operator=(Deployment&&) = delete;
  ~Deployment();

  /// Stops the member first if it runs.
  [[nodiscard]] Result<void> start(std::size_t member, Setup setup);
  /// Starts all founders, and waits until each has published itself.
  void found(const Setup& setup);
  void stop(std::size_t member);
  /// Selects Member::store for the next start on Path::node or Path::host. 0 is the original.
  void use_store(std::size_t member, std::uint64_t number) { places_.at(member).wipes = number; }
  /// Stops the member, and deletes its data.
  void wipe(std::size_t member);
  [[nodiscard]] error_code propose(std::size_t member, const std::string& command);
  [[nodiscard]] bool commits(std::size_t member, const std::string& command);
  /// Waits until the member has failed.
  [[nodiscard]] Error failure(std::size_t member);

  [[nodiscard]] bool is_hosted() const { return path_ == Path::host || path_ == Path::launch_host; }
  [[nodiscard]] std::string directory(std::size_t member) const {
    return root_ / std::to_string(member);
  }
  [[nodiscard]] const std::string& url(std::size_t member) const {
    return ports_.urls().at(member);
  }
  [[nodiscard]] const Events& events(std::size_t member) const {
    return *places_.at(member).events;
  }
  [[nodiscard]] Node& node(std::size_t member);
  [[nodiscard]] Host& host(std::size_t member);
  [[nodiscard]] TextMachine& machine(std::size_t member);

 private:
  static constexpr std::size_t kMembers = 5;
  struct Place {
    std::uint64_t wipes = 0;
    std::shared_ptr<Events> events = std::make_shared<Events>();
    std::unique_ptr<Instance> launched;
    std::unique_ptr<HostInstance> launched_host;
    std::unique_ptr<Host> host;
    std::unique_ptr<StateMachine> machine;
    std::unique_ptr<Node> node;
  };

  [[nodiscard]] Member described(std::size_t member) const;
  [[nodiscard]] config::MemberOptions flags(std::size_t member, const Setup& setup) const;
  [[nodiscard]] std::unique_ptr<LogStorage> open_log(std::size_t member) const;
  [[nodiscard]] TransportFactory transport(std::size_t member) const;
  void make_founder(NodeOptions& options, std::size_t member, const Setup& setup) const;
  Result<void> create_node(std::size_t member, const Setup& setup);
  Result<void> launch_member(std::size_t member, const Setup& setup);
  Result<void> start_on_host(std::size_t member, const Setup& setup);

  Path path_;
  TemporaryDirectory root_;
  ReservedUrls ports_{kMembers};
  std::unique_ptr<storage::Disk> disk_ = storage::make_unsynced_disk(storage::posix_disk());
  boost::asio::thread_pool pool_{2};
  std::array<Place, kMembers> places_;
};

}  // namespace raftkit::test::guards
