// The faults and membership changes of groups in two sites with a witness.
#include <algorithm>
#include <array>

#include "testing/hosts/host_faults.hpp"

namespace raftkit::testing {

namespace {

Site any_data_site(base::Random& random) {
  return chance(random, 50) ? Site::first : Site::second;
}

Site other_data_site(Site site) {
  return site == Site::first ? Site::second : Site::first;
}

MembershipChange too_many_witnesses() {
  MembershipChange change;
  for (std::uint64_t id = 1'000; id < 1'008; ++id) {
    const Member witness{NodeId{id}, {}, {SimTransport::url_of(NodeId{id})}};
    change.steps.push_back({MemberOperation::make_witness, witness, false});
  }
  return change;
}

}  // namespace

std::span<const HostFaults::Kind> HostFaults::site_kinds() {
  static constexpr auto all = std::to_array<Kind>({
      {"FAULT lose a site", Scope::process, &HostFaults::lose_site},
      {"FAULT lose the witness", Scope::process, &HostFaults::lose_witness},
      {"FAULT restart the last site", Scope::process, &HostFaults::restart_last_site},
      {"FAULT cut between the sites", Scope::network, &HostFaults::cut_sites},
      {"FAULT slow disks in a site", Scope::disk, &HostFaults::slow_site},
      {"FAULT change members", Scope::group, &HostFaults::change_members},
      {"FAULT change members without a site", Scope::process, &HostFaults::change_while_relying},
      {"FAULT invalid change", Scope::group, &HostFaults::ask_for_bad_change},
  });
  return all;
}

void HostFaults::enable_site_kinds() {
  // These place replicas without regard to sites, or need versions or hosts that are not here.
  constexpr std::array unfit = {&HostFaults::upgrade,
                                &HostFaults::wipe,
                                &HostFaults::duplicate,
                                &HostFaults::damage_disk,
                                &HostFaults::move,
                                &HostFaults::move_while_away,
                                &HostFaults::demote};
  longest_pause_ = chance(world_.random, 50) ? seconds(3) : milliseconds(1'500);
  for (const Kind& kind : kinds()) {
    const bool fits = std::ranges::find(unfit, kind.inject) == unfit.end();
    if (fits && chance(world_.random, 25)) enabled_.push_back(&kind);
  }
  for (const Kind& kind : site_kinds()) {
    if (kind.inject == &HostFaults::change_members || chance(world_.random, 60))
      enabled_.insert(enabled_.end(), 2, &kind);
  }
}

// --- sites

void HostFaults::take_down(Site site, SimTime end) {
  const bool is_silent = chance(world_.random, 50);
  disturb_all(end);
  for (const auto& [id, host] : fleet_.hosts) {
    if (world_.sites.at(id) != site) continue;
    go_down(*host, is_silent ? SimNetwork::Farewell::silent : SimNetwork::Farewell::close, end);
  }
}

bool HostFaults::lose_site(const Target& target) {
  take_down(any_data_site(world_.random), target.end);
  return true;
}

bool HostFaults::lose_witness(const Target& target) {
  take_down(Site::third, target.end);
  return true;
}

bool HostFaults::restart_last_site(const Target& target) {
  const Site lost = any_data_site(world_.random);
  take_down(lost, target.end + seconds(3));
  const SimTime latest = chance(world_.random, 40) ? milliseconds(10) : seconds(3);
  at(world_.clock.now() + between(world_.random, SimTime(0), latest),
     [this, lost] { take_down(other_data_site(lost), world_.clock.now()); });
  return true;
}

/// Both sites still reach the witness.
bool HostFaults::cut_sites(const Target& target) {
  const SimNetwork::Fault fault = path_fault(target.end);
  for (const auto& [from, its_site] : world_.sites) {
    for (const auto& [to, site] : world_.sites) {
      if (its_site != Site::third && site == other_data_site(its_site))
        world_.network.cut(from, to, fault);
    }
  }
  return true;
}

/// The disks of the site hang at first, and are slow while it catches up.
bool HostFaults::slow_site(const Target& target) {
  const Site site = any_data_site(world_.random);
  const SimTime end = target.end + seconds(2);
  for (const auto& [id, host] : fleet_.hosts) {
    if (world_.sites.at(id) != site) continue;
    host->hang_disk(target.end);
    host->slow_disk(milliseconds(100U << world_.random.below(3)), end);
  }
  disturb_all(end + seconds(2));
  return true;
}

// --- members

std::vector<NodeId> HostFaults::wanted_in(GroupId group, Site site) const {
  std::vector<NodeId> hosts;
  for (const NodeId host : world_.group(group).wanted) {
    if (world_.sites.at(host) == site) hosts.push_back(host);
  }
  return hosts;
}

/// A single Node cannot come back after its removal, but a host can get a new replica.
void HostFaults::want_another(GroupId group, Site site) {
  std::set<NodeId>& wanted = world_.group(group).wanted;
  for (const auto& [id, host] : fleet_.hosts) {
    if (world_.sites.at(id) == site && !host->is_old() && wanted.insert(id).second) return;
  }
  wanted.insert(fleet_.add_host(world_, site));
}

bool HostFaults::restore_layout(GroupId group) {
  for (const Site site : {Site::first, Site::second, Site::third}) {
    const std::vector<NodeId> hosts = wanted_in(group, site);
    const std::size_t goal = site == Site::third ? 1 : world_.settings.members_per_site;
    if (hosts.size() == goal) continue;
    if (hosts.size() < goal) want_another(group, site);
    if (hosts.size() > goal) world_.group(group).wanted.erase(hosts.front());
    return true;
  }
  return false;
}

void HostFaults::restore_layouts() {
  for (const auto& [id, group] : world_.groups)
    restore_layout(id);
}

/// A group differs from its first layout by at most one member.
bool HostFaults::change_members(const Target& target) {
  if (!placement_.is_placed(target.group)) return false;
  if (restore_layout(target.group)) return true;
  constexpr std::array<std::string_view, 6> names = {"CHANGE replace a data member",
                                                     "CHANGE add a data member",
                                                     "CHANGE remove a data member",
                                                     "CHANGE replace the witness",
                                                     "CHANGE add a second witness",
                                                     "CHANGE remove the witness"};
  const std::uint32_t choice = world_.random.below(names.size());
  const Site site = choice < 3 ? any_data_site(world_.random) : Site::third;
  const NodeId present = base::any_of(world_.random, wanted_in(target.group, site));
  world_.mark(names.at(choice), present, target.group);
  if (choice % 3 != 2) want_another(target.group, site);
  if (choice % 3 != 1) world_.group(target.group).wanted.erase(present);
  return true;
}

bool HostFaults::change_while_relying(const Target& target) {
  if (!placement_.is_placed(target.group)) return false;
  take_down(any_data_site(world_.random), target.end + seconds(3));
  return change_members(target);
}

bool HostFaults::ask_for_bad_change(const Target& target) {
  const std::vector<SimReplica*> replicas = fleet_.replicas(target.group);
  if (replicas.empty()) return false;
  const Member& member = base::any_of(world_.random, world_.group(target.group).members().members);
  MembershipChange change = too_many_witnesses();
  if (member.store != StoreId{0} && chance(world_.random, 70)) {
    const auto operation =
        member.is_witness ? MemberOperation::make_learner : MemberOperation::make_witness;
    change.steps = {{operation, Member{member.id}, true}};
  }
  const auto done = [this](error_code code, const driver::Proposed& /*proposed*/) {
    require(static_cast<bool>(code), "witness members: an invalid change is acknowledged");
    if (code == Errc::invalid_argument) ++world_.counts["invalid change is refused"];
  };
  base::any_of(world_.random, replicas)->request([change, done](driver::Driver& driver) {
    driver.request_change(change, done);
  });
  return true;
}

}  // namespace raftkit::testing
