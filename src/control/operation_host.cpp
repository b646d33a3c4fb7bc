// The verbs that only a host has.
#include <algorithm>
#include <filesystem>

#include "raftkit/detail/text.hpp"

#include "control/operation.hpp"
#include "control/remedies.hpp"

namespace raftkit::control {

namespace {

constexpr const char* kWayPastRefusal = " If you accept the loss of data, add --discard-data";

std::string obstacle_to_emptying(const placement::Overview& planned, NodeId host) {
  using enum placement::Obstacle::Kind;
  for (const placement::Obstacle& each : planned.obstacles) {
    if (each.kind == hosts_missing || (each.kind == other_groups && each.host == host))
      return each.sentence;
  }
  const placement::Obstacle* const lack = lack_of_target(planned, host);
  return lack == nullptr ? "" : lack->sentence;
}

}  // namespace

Result<std::vector<Member>> Operation::hosts_from(std::size_t first_word) const {
  std::vector<Member> hosts;
  for (const std::string& each : std::span(request_.words).subspan(first_word)) {
    const auto host = view_.find_host(each);
    if (!host) return host.error();
    hosts.push_back({.id = host->id, .peer_urls = host->peer_urls});
  }
  return hosts;
}

Result<void> Operation::order(GroupId id, std::optional<ReplicaOptions> start) const {
  if (!target_.host->owns_replicas())
    return Error(Errc::not_supported,
                 "this program starts and erases its replicas itself, so the tool cannot");
  const detail::Awaited<void> ended;
  target_.host->order(id, {std::move(start), {ended, target_.engine->executor()}});
  return ended.wait(stop_);
}

Result<void> Operation::check_host() const {
  if (target_.host != nullptr) return {};
  return Error(Errc::not_supported,
               word(0) + " needs a host of many groups, and this is a single member");
}

Result<std::string> Operation::own_replica() const {
  if (auto is_host = check_host(); !is_host) return std::move(is_host).error();
  if (!request_.group) return check_group().error();
  return "The replica of " + describe({group()}) + " on " + view_.name_of(view_.self);
}

Operation::Outcome Operation::drain() {
  if (auto is_host = check_host(); !is_host) return std::move(is_host).error();
  const auto hosts = hosts_from(1);
  if (!hosts) return hosts.error();
  for (const Member& each : std::span(*hosts).subspan(1)) {
    if (auto free = check_target(each.id); !free) return std::move(free).error();
  }
  const auto drained = call([&](auto token) {
    target_.host->drain(hosts->front().id,
                        {std::next(hosts->begin()), hosts->end()},
                        {std::move(token), target_.engine->executor(), detail::Effect::unknown});
  });
  return done(drained, "No group of this host has a replica on " + word(1) + " any more.");
}

Operation::Outcome Operation::restart() {
  const auto replica = own_replica();
  if (!replica) return replica.error();
  return done(order(group(), ReplicaOptions()), *replica + " runs.");
}

Operation::Outcome Operation::restore() {
  const auto replica = own_replica();
  if (!replica) return replica.error();
  if (view_.list != nullptr && view_.list->is_removed(group()))
    return Error(Errc::removed,
                 "the cluster has removed " + describe({group()}) +
                     ", and its ID cannot be used again: restore the backup as a new cluster");
  const auto hosts = hosts_from(3);
  if (!hosts) return hosts.error();
  const auto generation = parse_number<std::uint64_t>(word(2));
  if (!generation)
    return Error(Errc::invalid_argument,
                 word(2) + " is not a generation: give all hosts the same new number");
  if (view_.list != nullptr && !view_.list->groups.contains(group()))
    return Error(Errc::not_found, "the cluster has no " + describe({group()}));
  const std::string file = std::filesystem::path(word(1)).filename();
  if (file.starts_with("group-") && file.ends_with(".backup") &&
      !file.starts_with("group-" + word_for(group()) + "-"))
    return Error(Errc::invalid_argument,
                 file + " is the backup of another group: check --group, or rename the file");
  if (view_.groups[group()].leader != NodeId{0} &&
      !view_.find_member(group(), to_string(view_.self)))
    return Error(Errc::already_exists,
                 describe({group()}) + " has a leader on other hosts, and needs no restore");
  const auto safe = check_restore(view_, group());
  if (!safe && !request_.discards_data)
    return Error(safe.error().code(), safe.error().message() + "." + kWayPastRefusal);
  if (target_.host->is_stored(group()))
    return Error(Errc::already_exists,
                 *replica + " still exists. Verify the backup with raftkit-inspect, and only " +
                     "then run `raftkit-ctl erase --group " + word_for(group()) + "`");
  if (auto question =
          ask(*replica + " starts from " + word(1) +
              ", which must be a backup of the same group. All later writes are lost, " +
              "also those on hosts that are only unreachable." +
              (safe ? "" : " --discard-data overrides this: " + safe.error().message() + ".")))
    return *question;
  const SeedFactory seed = seed_from_backup(word(1), file_options());
  return done(order(group(), ReplicaOptions{*hosts, seed, *generation}),
              *replica + " is restored.");
}

Operation::Outcome Operation::erase() {
  const auto replica = own_replica();
  if (!replica) return replica.error();
  if (!target_.host->is_stored(group()))
    return Error(Errc::not_found, "this host stores no replica of " + describe({group()}));
  view_.groups.try_emplace(group());
  const auto left = weigh(view_, group(), Step::erase, {view_.self});
  if (!left && !request_.discards_data)
    return Error(left.error().code(), left.error().message() + kWayPastRefusal);
  if (auto question = ask(*replica + " is deleted with all its data. " +
                          (left ? *left : "Then " + left.error().message())))
    return *question;
  return done(order(group(), std::nullopt), *replica + " is erased.");
}

Result<void> Operation::change_list(const placement::ListChange& wanted) const {
  return call([&](auto token) {
    target_.cluster->change(
        wanted, {std::move(token), target_.engine->executor(), detail::Effect::unknown});
  });
}

Operation::Outcome Operation::pause() {
  return done(change_list({.paused = is("pause")}),
              is("pause") ? "The placement is paused." : "The placement has resumed.");
}

Operation::Outcome Operation::add_group() {
  return done(request_.group ? change_list({.added = {{group(), {}}}}) : check_group(),
              "The cluster has " + describe({group()}) + ".");
}

Operation::Outcome Operation::remove_group() {
  if (!request_.group) return check_group().error();
  if (group() == kHostListGroup) return change_list({.removed = {group()}}).error();
  if (view_.list->is_removed(group()))
    return done({}, "The cluster has removed " + describe({group()}) + " already.");
  if (auto known = check_group(); !known && !request_.is_confirmed) return std::move(known).error();
  if (auto question = ask("All replicas of " + describe({group()}) +
                          " are deleted with their data, and its ID cannot be used again."))
    return *question;
  return done(change_list({.removed = {group()}}),
              "The cluster has removed " + describe({group()}) + ".");
}

Operation::Outcome Operation::retire() {
  const auto host = view_.find_host(word(1));
  if (!host) return host.error();
  if (!view_.hosts.contains(host->id))
    return Error(Errc::peer_not_found, "the cluster has no host " + word(1));
  if (const auto planned = is("retire") ? target_.forecast({host->id}, stop_) : std::nullopt) {
    if (const std::string why = obstacle_to_emptying(*planned, host->id); !why.empty())
      tool_.progress(word(1) + " cannot be emptied yet; " + why);
  }
  const auto changed = change_list({.retired = {{host->id, is("retire")}}});
  if (!changed || is("unretire")) return done(changed, word(1) + " gets replicas again.");
  return done(await_empty(host->id), word(1) + " is empty, and may be stopped.");
}

Result<void> Operation::await_empty(NodeId host) const {
  while (detail::sleep_unless(stop_, std::chrono::milliseconds(500))) {
    const ClusterStatus status = target_.cluster->status();
    const auto own =
        std::ranges::find(status.hosts, host, [](const auto& each) { return each.member.id; });
    if (own == status.hosts.end() || own->is_empty) return {};
    if (!own->is_retired)
      return Error(Errc::stopped, "another command has cancelled the retirement");
    std::string why = obstacle_to_emptying(target_.cluster->overview(), host);
    if (status.is_paused) why = "an operator has paused the placement";
    if (why.empty() && status.moves.empty() && !status.waiting.empty()) why = status.waiting.back();
    tool_.progress("replicas left: " + std::to_string(own->replicas) +
                   (why.empty() ? "" : "; " + why));
  }
  return Errc::stopped;
}

}  // namespace raftkit::control
