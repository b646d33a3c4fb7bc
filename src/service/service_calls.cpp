#include "service/service_calls.hpp"

#include <string>

namespace raftkit {

Result<void> detail::Callee::check_may_block() const {
  const auto use = service->use();
  const char* const place = use == nullptr ? nullptr : service->forbids_waiting(group);
  if (place == nullptr) return {};
  return Error(Errc::invalid_argument,
               std::string("a blocking call ") + place +
                   " could wait for that thread for ever: pass a callback, or call from a thread "
                   "of your own");
}

namespace serving {

void Stopwatch::stop(RunningService& service, error_code failed) const {
  if (!done_) return;
  const int outcome = failed == Errc::commit_unknown ? 2 : static_cast<int>(failed.failed());
  const std::chrono::duration<double> took = Clock::now() - began_;
  service.engine().metrics().observe(
      static_cast<HistogramMetric>(std::to_underlying(*done_) + outcome), took.count());
}

HeldNode hold(RunningService& service, GroupId group) {
  auto use = service.use();
  return {use, use ? service.find(group) : nullptr};
}

Error not_running(RunningService& service, GroupId group) {
  std::string text = "no replica of group " + std::to_string(group.value) + " is running here";
  if (const auto use = service.use(); use != nullptr && service.host() != nullptr) {
    for (const FailedReplica& failed : service.host()->host().status().failed) {
      if (failed.group == group) text += ", because it has failed: " + failed.error.message();
    }
  }
  return {Errc::stopped, text};
}

}  // namespace serving

}  // namespace raftkit
