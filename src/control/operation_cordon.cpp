// The verbs for the maintenance of placed hosts.
#include <algorithm>

#include "base/text/text.hpp"
#include "control/operation.hpp"

namespace raftkit::control {

namespace {

/// A host of 0.8.0 would drop the cordon from its list, and ignore it as the coordinator.
Result<void> check_releases(const ClusterView& view) {
  for (const auto& [id, listed] : view.list->hosts) {
    const auto seen = view.hosts.find(id);
    const bool is_up = seen != view.hosts.end() && seen->second.state == HostView::State::up;
    if (is_up ? seen->second.details.version.starts_with("0.8.")
              : !listed.knows_level && seen != view.hosts.end())
      return Error(Errc::not_supported,
                   view.list->name_of(id) + (is_up ? " runs" : " is down, and may run") +
                       " raftkit 0.8.0, which knows no cordon: use `raftkit-ctl pause` and "
                       "`raftkit-ctl may-stop` until all hosts are upgraded");
  }
  return {};
}

/// Returns why the cordoned hosts may not stop yet, or an empty text.
std::string reason_to_run(const ClusterView& view, const std::vector<NodeId>& hosts) {
  if (const auto safe = check_stop(view, {hosts.begin(), hosts.end()}); !safe)
    return safe.error().message();
  const placement::Overview& planned = view.overview;
  for (const NodeId each : hosts) {
    if (std::ranges::contains(planned.may_stop, each)) continue;
    if (!planned.needed.contains(each)) return "the coordinator has yet to plan for the cordon";
    return planned.needed.at(each) + (view.list->is_paused ? "; the placement is paused" : "");
  }
  return {};
}

std::string names_of(const ClusterView& view, const std::vector<NodeId>& hosts) {
  std::set<std::string> names;
  for (const NodeId each : hosts)
    names.insert(view.name_of(each));
  return config::join(std::vector(names.begin(), names.end()));
}

}  // namespace

Result<placement::Cordon> Operation::named_cordon() {
  auto fetched = change_list({});
  if (fetched) fetched = look();
  if (!fetched) return std::move(fetched).error();
  std::set<NodeId> hosts;
  if (request_.words.size() == 1) hosts = {view_.self};
  for (const std::string& each : std::span(request_.words).subspan(1)) {
    std::set<NodeId> zone;
    for (const auto& [id, listed] : view_.list->hosts) {
      if (!each.empty() && listed.zone == each && !listed.is_dead) zone.insert(id);
    }
    const auto host = view_.find_host(each);
    if (!host && zone.empty())
      return Error(host.error().code(), host.error().message() + ", and no zone either");
    if (host && !zone.empty() && zone != std::set{host->id})
      return Error(
          Errc::invalid_argument,
          config::quoted(each) + " is both a host and a zone: name the hosts by their IDs");
    hosts.merge(host ? std::set{host->id} : zone);
  }
  return placement::Cordon{{hosts.begin(), hosts.end()}};
}

Result<void> Operation::check_target(NodeId host) const {
  if (view_.list == nullptr || !view_.list->is_cordoned(host)) return {};
  return Error(Errc::invalid_argument, view_.name_of(host) + " is cordoned, and gets no replicas");
}

Operation::Outcome Operation::cordon() {
  const auto wanted = named_cordon();
  if (!wanted) return wanted.error();
  auto begun = check_releases(view_);
  if (begun) begun = change_list({.cordoned = {*wanted}});
  if (!begun) return std::move(begun).error();
  const auto is_cordoned = [this](NodeId host) { return view_.list->is_cordoned(host); };
  // A script may have changed the TLS files just now.
  target_.vitals->measure();
  while (look_again()) {
    if (!std::ranges::all_of(wanted->hosts, is_cordoned))
      return Error(Errc::stopped, "another command has ended the cordon");
    const std::string reason = reason_to_run(view_, wanted->hosts);
    if (reason.empty()) return done({}, names_of(view_, wanted->hosts) + " may stop now.");
    tool_.progress(reason);
  }
  return Errc::stopped;
}

Operation::Outcome Operation::uncordon() {
  const auto named = named_cordon();
  if (!named) return named.error();
  const auto ended = change_list(view_.list->ending(*named));
  std::vector<NodeId> left = named->hosts;
  std::erase_if(left,
                [list = target_.cluster->list()](NodeId host) { return !list->is_cordoned(host); });
  return done(ended,
              "The cordon of " + names_of(view_, named->hosts) + " has ended." +
                  (left.empty() ? "" : " Another cordon still has " + names_of(view_, left) + "."));
}

}  // namespace raftkit::control
