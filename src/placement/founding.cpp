#include "placement/founding.hpp"

#include <algorithm>
#include <vector>

#include "base/text/text.hpp"
#include "driver/recovery.hpp"

namespace raftkit::placement {

void Founding::start() {
  local_host_.requests().serve(runtime::Topic::founding,
                               [this](NodeId, const Bytes&, runtime::HostRequests::Reply reply) {
                                 reply(Bytes::copy_of(greeting().text()));
                               });
  if (local_host_.is_stored(kHostListGroup)) start_list();
}

/// A host stores the origin, which is in the list's first entry, before any replica of a group.
Greeting Founding::greeting() const {
  if (local_host_.origin() != 0 || local_host_.list().version != EntryId() ||
      local_host_.is_impostor())
    return {Greeting::Stage::founded, local_host_.list().service};
  const auto list = local_host_.find(kHostListGroup);
  if (list == nullptr && local_host_.is_stored(kHostListGroup)) return {Greeting::Stage::starting};
  if (list != nullptr && list->replica().driver().status().commit > driver::kBootstrap.index)
    return {Greeting::Stage::founded};
  return {Greeting::Stage::empty, local_host_.setup().proven};
}

bool Founding::is_due() const {
  return std::ranges::contains(local_host_.setup().founding_hosts, local_host_.id(), &Member::id) &&
         !local_host_.is_stored(kHostListGroup) &&
         !local_host_.catalog().has_erased(kHostListGroup);
}

/// Returns whether the cluster has a list, of which this data directory is no voter.
bool Founding::is_list_elsewhere() const {
  const HostList& list = local_host_.list();
  if (local_host_.is_impostor()) return true;
  const auto listed = list.groups.find(kHostListGroup);
  return listed != list.groups.end() &&
         !std::ranges::contains(listed->second.hosts, local_host_.id());
}

void Founding::tick() {
  obstacle_.clear();
  if (!is_due()) return;
  // It must remember the cluster, because after a power failure it could be the first to start.
  if (is_list_elsewhere()) return local_host_.never_found(kHostListGroup);
  const std::uint64_t pause = 5 * local_host_.timeout_ticks();
  if (local_host_.list().version == EntryId()) {
    const bool asks =
        local_host_.setup().founding_hosts.size() > 1 && !local_host_.directory().is_unclaimed();
    if (const std::string missing = asks ? ask_others() : ""; !missing.empty())
      return wait_for(missing);
    // A lone founder has nobody to ask, and the hosts of an older cluster may have no placement
    // yet.
    if (!asks && !local_host_.setup().has_listened && local_host_.now() < pause) return;
  }
  // An attempt can fail, as on a full disk, and the host restarts only replicas that it stores.
  if (tried_at_ && local_host_.now() < *tried_at_ + pause) return;
  tried_at_ = local_host_.now();
  start_list();
}

std::string Founding::ask_others() {
  std::vector<std::string> missing;
  for (const Member& founder : local_host_.setup().founding_hosts) {
    Answer& answer = answers_[founder.id];
    if (founder.id == local_host_.id() || answer == Answer::empty) continue;
    missing.push_back(config::join(founder.peer_urls));
    if (answer == Answer::asked || !local_host_.requests().can_reach(founder.id)) continue;
    answer = Answer::asked;
    const auto answered = [&answer](const Result<Bytes>& reply) {
      const bool is_empty =
          reply && Greeting::parse(std::string(reply->view())).stage == Greeting::Stage::empty;
      answer = is_empty ? Answer::empty : Answer::none;
    };
    local_host_.requests().ask(
        founder.id, runtime::Topic::founding, {}, local_host_.timeout_ticks(), answered);
  }
  return config::join(missing);
}

/// Founders never start at the same moment, so a short wait is no news.
void Founding::wait_for(const std::string& urls) {
  if (local_host_.has_found_other_cluster())
    return local_host_.fail(
        {Errc::cluster_mismatch,
         "a cluster with another ID answers at the addresses in --initial-cluster: start the "
         "host again, so that it joins that cluster"});
  obstacle_ = "this host waits until the initial members at " + urls +
              " have said that they are empty; start them, with the same --initial-cluster, "
              "--initial-cluster-token, and --initial-backup or seed. If the cluster runs without "
              "them, name one of its hosts in --initial-join";
  if (local_host_.now() >= 3 * local_host_.timeout_ticks() &&
      std::exchange(logged_, obstacle_) != obstacle_)
    local_host_.log().log(LogLevel::warn, "founders_missing", obstacle_);
}

void Founding::start_list() {
  std::vector<Member> founders = local_host_.setup().founding_hosts;
  std::ranges::sort(founders, {}, &Member::id);
  founders.resize(std::min<std::size_t>(founders.size(), 5));
  local_host_.order(kHostListGroup,
                    {ReplicaOptions{.founders = founders, .level = kHostListLevel}});
}

}  // namespace raftkit::placement
