// How a call of Service or Replica reaches its node, and how its answer comes back.
#pragma once

#include <memory>
#include <utility>

#include "raftkit/detail/channel.hpp"

#include "control/explain.hpp"
#include "service/running_service.hpp"

namespace raftkit::serving {

/// A replica that neither its host nor the Service destroys.
struct HeldNode {
  RunningService::Use use;
  std::shared_ptr<Node> node;
};

[[nodiscard]] HeldNode hold(RunningService& service, GroupId group);
[[nodiscard]] Error not_running(RunningService& service, GroupId group);
[[nodiscard]] Result<detail::KeyGroups> key_groups_of(const placement::Placement& cluster);

/// Measures one call for the histogram of its kind and outcome.
class Stopwatch {
 public:
  Stopwatch() = default;
  /// `done` is the histogram of the kind's successes.
  explicit Stopwatch(HistogramMetric done) : done_(done), began_(Clock::now()) {}

  /// It needs a use of the service.
  void stop(RunningService& service, error_code failed) const;

 private:
  using Clock = std::chrono::steady_clock;

  std::optional<HistogramMetric> done_;
  Clock::time_point began_;
};

/// The completion handler of all calls.
template <class T>
struct Answering {
  template <class... Values>
  void operator()(error_code failed, [[maybe_unused]] Values... values) {
    if (failed) return (*this)(Result<T>(control::explain(failed, held.node.get())));
    if constexpr (std::is_void_v<T>) {
      (*this)(Result<T>());
    } else {
      (*this)(Result<T>(std::move(values)...));
    }
  }

  void operator()(Result<T> result) {
    const HeldNode until_return = std::move(held);
    if (until_return.use != nullptr)
      stopwatch.stop(*service, result ? error_code() : result.error().code());
    if (!answer.is_callback || until_return.use == nullptr) return answer.give(std::move(result));
    service->call_back([give = std::move(answer.give), result = std::move(result)]() mutable {
      give(std::move(result));
    });
  }

  RunningService* service;
  HeldNode held;
  detail::Answer<T> answer;
  Stopwatch stopwatch = {};
};

}  // namespace raftkit::serving
