#include "placement/founding.hpp"

#include <algorithm>
#include <vector>

#include "base/text/text.hpp"
#include "driver/recovery.hpp"

namespace raftkit::placement {

void Founding::start() {
  site_.requests().serve(runtime::Topic::founding,
                         [this](NodeId, const Bytes&, runtime::HostRequests::Reply reply) {
                           reply(Bytes::copy_of(greeting().text()));
                         });
  if (site_.is_stored(kHostListGroup)) start_list();
}

/// A host stores the origin, which is in the list's first entry, before any replica of a group.
Greeting Founding::greeting() const {
  if (site_.origin() != 0 || site_.list().version != EntryId() || site_.is_impostor())
    return {Greeting::Stage::founded, site_.list().service};
  const auto list = site_.find(kHostListGroup);
  if (list == nullptr && site_.is_stored(kHostListGroup)) return {Greeting::Stage::starting};
  if (list != nullptr && list->replica().driver().status().commit > driver::kBootstrap.index)
    return {Greeting::Stage::founded};
  return {Greeting::Stage::empty, site_.setup().proven};
}

bool Founding::is_due() const {
  return std::ranges::contains(site_.setup().founding_hosts, site_.id(), &Member::id) &&
         !site_.is_stored(kHostListGroup) && !site_.catalog().has_erased(kHostListGroup);
}

/// Returns whether the cluster has a list, of which this data directory is no voter.
bool Founding::is_list_elsewhere() const {
  const HostList& list = site_.list();
  if (site_.is_impostor()) return true;
  const auto listed = list.groups.find(kHostListGroup);
  return listed != list.groups.end() && !std::ranges::contains(listed->second.hosts, site_.id());
}

void Founding::tick() {
  obstacle_.clear();
  if (!is_due()) return;
  // It must remember the cluster, because after a power failure it could be the first to start.
  if (is_list_elsewhere()) return site_.never_found(kHostListGroup);
  const std::uint64_t pause = 5 * site_.timeout_ticks();
  if (site_.list().version == EntryId()) {
    const bool asks = site_.setup().founding_hosts.size() > 1 && !site_.directory().is_unclaimed();
    if (const std::string missing = asks ? ask_others() : ""; !missing.empty())
      return wait_for(missing);
    // A lone founder has nobody to ask, and the hosts of an older cluster may have no placement
    // yet.
    if (!asks && !site_.setup().has_listened && site_.now() < pause) return;
  }
  // An attempt can fail, as on a full disk, and the host restarts only replicas that it stores.
  if (tried_at_ && site_.now() < *tried_at_ + pause) return;
  tried_at_ = site_.now();
  start_list();
}

std::string Founding::ask_others() {
  std::vector<std::string> missing;
  for (const Member& founder : site_.setup().founding_hosts) {
    Answer& answer = answers_[founder.id];
    if (founder.id == site_.id() || answer == Answer::empty) continue;
    missing.push_back(config::join(founder.peer_urls));
    if (answer == Answer::asked || !site_.requests().can_reach(founder.id)) continue;
    answer = Answer::asked;
    const auto answered = [&answer](const Result<Bytes>& reply) {
      const bool is_empty =
          reply && Greeting::parse(std::string(reply->view())).stage == Greeting::Stage::empty;
      answer = is_empty ? Answer::empty : Answer::none;
    };
    site_.requests().ask(founder.id, runtime::Topic::founding, {}, site_.timeout_ticks(), answered);
  }
  return config::join(missing);
}

/// Founders never start at the same moment, so a short wait is no news.
void Founding::wait_for(const std::string& urls) {
  if (site_.has_found_other_cluster())
    return site_.fail({Errc::cluster_mismatch,
                       "a cluster with another ID answers at this founder's addresses: start the "
                       "host again, so that it joins that cluster"});
  obstacle_ = "this founder waits until the founders at " + urls +
              " have said that they are empty; start them, with the same --initial-cluster, "
              "--initial-cluster-token, and --initial-backup or seed. If the cluster runs without "
              "them, name one of its hosts in --initial-join";
  if (site_.now() >= 3 * site_.timeout_ticks() && std::exchange(logged_, obstacle_) != obstacle_)
    site_.log().log(LogLevel::warn, "founders_missing", obstacle_);
}

void Founding::start_list() {
  std::vector<Member> founders = site_.setup().founding_hosts;
  std::ranges::sort(founders, {}, &Member::id);
  founders.resize(std::min<std::size_t>(founders.size(), 5));
  site_.order(kHostListGroup, {ReplicaOptions{.founders = founders, .level = kHostListLevel}});
}

}  // namespace raftkit::placement
