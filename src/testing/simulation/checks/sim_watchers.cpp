#include "testing/simulation/checks/sim_watchers.hpp"

#include <algorithm>
#include <string>

#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/placement/sim_placement.hpp"

namespace raftkit::testing {

SimWatchers::SimWatchers(SimWorld& world, SimGroup& group) : world_(world), group_(group) {
  if (group.id == kHostListGroup) return;
  for (const Bytes& question : world.options.watches)
    watchers_.push_back({watchers_.size(), question});
  if (!world.options.command && world.options.seed % 3 == 0) {
    for (const std::uint8_t key : {std::uint8_t{0}, kSpareList})
      watchers_.push_back({key, Bytes::copy_of(std::string{static_cast<char>(key), '?'})});
  }
  if (!watchers_.empty()) world.clock.after(seconds(1), [this] { look_after(); });
}

void SimWatchers::look_after() {
  if (stop_.stop_requested()) return;
  world_.clock.after(milliseconds(300), [this] { look_after(); });
  for (Watcher& each : watchers_) {
    if (each.call.expired() && !(each.has_failed && is_resting_)) begin(each);
  }
}

void SimWatchers::begin(Watcher& watcher) {
  const auto call = std::make_shared<char>();
  watcher.call = call;
  watcher.has_failed = true;
  const auto done =
      with_limits({.stop = stop_.get_token()},
                  [this, call, &watcher, began = world_.now()](const Result<Bytes>& answer) {
                    on_answer(watcher, began, answer);
                  });
  const auto effect = raftkit::detail::Effect::read;
  if (world_.placement != nullptr) {
    const SimHost* host = world_.placement->any_host();
    if (host == nullptr) return;
    placement::Placement& layer = host->placement();
    return layer.watch(
        {group_.id, watcher.question, watcher.known, {done, layer.executor(), effect}},
        SessionClientOptions().retry_for);
  }
  const std::vector<SimReplica*> serving = group_.serving();
  if (serving.empty()) return;
  runtime::Group& replica = any_of(world_.random, serving)->running();
  replica.watches().watch(
      {group_.id, watcher.question, watcher.known, {done, replica.executor(), effect}});
}

void SimWatchers::on_answer(Watcher& watcher, SimTime began, const Result<Bytes>& answer) {
  if (!answer || stop_.stop_requested()) return;
  world_.last_group = group_.id;
  world_.marks.hit_if(world_.now() > began + seconds(10), "watch: answered after a long wait");
  require(*answer != watcher.known, "watches: the answer is the one that the caller knows");
  if (!world_.options.command) {
    require(decode_list_value(*answer).value().length >
                    decode_list_value(watcher.known).value_or(ListValue()).length ||
                watcher.known.empty(),
            "watches: the answer is older than the one that the caller knows");
  } else if (world_.options.check_watch) {
    const SimRead read{watcher.number, watcher.number, {}, *answer, group_.id, began, world_.now()};
    if (const SimComplaint complaint = world_.options.check_watch(read))
      fail("watches: question " + std::to_string(watcher.number) + ": " + *complaint);
  }
  watcher.known = *answer;
  watcher.has_failed = false;
}

void SimWatchers::finish() {
  is_resting_ = false;
  const auto is_informed = [this](const Watcher& each) {
    const SimReplica* leader = group_.settled_leader();
    if (leader == nullptr) return false;
    const Result<Bytes> answer = leader->state_machine().answer_query(each.question);
    require(answer.has_value(), "watches: the query for question ", each.number, " fails");
    return *answer == each.known;
  };
  for (const Watcher& each : watchers_) {
    world_.last_group = group_.id;
    world_.await(seconds(30), "a watch misses a lasting change", [&] { return is_informed(each); });
  }
  stop_.request_stop();
}

}  // namespace raftkit::testing
