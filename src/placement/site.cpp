#include "placement/site.hpp"

#include <algorithm>

#include "base/records.hpp"

namespace raftkit::placement {

Site::Site(runtime::GroupManager& host, Setup given)
    : manager_(host),
      engine_(host.engine()),
      setup_(std::move(given)),
      self_{host.options().self, setup_.options.zone, setup_.options.machine},
      rules_(make_rules()) {}

Rules Site::make_rules() const {
  const PlacementOptions& options = setup_.options;
  Rules made{{},
             options.replicas,
             options.max_moves,
             std::max(ticks_in(options.replace_after), 3 * timeout_ticks()),
             5 * timeout_ticks(),
             setup_.balances_leaders};
  for (std::uint64_t each = 0; each < options.groups; ++each)
    made.first_groups.try_emplace(GroupId{options.first_group.value + each});
  for (const auto& [group, seed] : setup_.backup)
    made.first_groups[group].is_from_backup = true;
  return made;
}

void Site::adopt(const Result<Bytes>& encoded) {
  auto list = base::decode_record<HostList>(encoded);
  if (!list || list->version <= list_->version || engine_.is_finished()) return;
  list_ = std::make_shared<const HostList>(*std::move(list));
  connect();
}

void Site::read_list(Freshness freshness, const std::function<void(bool)>& done) {
  const auto group = running(kHostListGroup);
  if (group == nullptr) return done(false);
  const auto found = std::make_shared<Result<Bytes>>(Bytes());
  const auto read = std::make_shared<runtime::StateRead>(
      [found, known = base::encode_record(list_->version), &machine = group->state_machine()](
          const ReadPosition&) { *found = machine.answer_query(known); },
      [this, host = manager_.shared_from_this(), found, done](error_code failed) {
        host->in_strand([this, found, done, failed] {
          if (!failed) adopt(*found);
          done(!failed);
        });
      });
  freshness == Freshness::local ? group->read_local(read) : group->read_state(read);
}

void Site::connect() {
  std::vector<PeerAddress> wanted;
  for (const auto& [host, listed] : list_->hosts)
    wanted.push_back({host, listed.member.peer_urls});
  if (wanted.empty()) {
    wanted = setup_.contacts;
    for (const Member& founder : setup_.founding_hosts)
      wanted.push_back({founder.id, founder.peer_urls});
  }
  std::erase_if(wanted, [this](const PeerAddress& each) { return each.node == id(); });
  for (const PeerAddress& each : wanted)
    engine_.hub().links().use(each);
  for (const PeerAddress& each : std::exchange(linked_, wanted))
    engine_.hub().links().release(each);
}

std::shared_ptr<runtime::Group> Site::running(GroupId group) const {
  auto found = engine_.is_finished() || is_impostor_ ? nullptr : engine_.find(group);
  return found != nullptr && found->replica().driver().takes_requests() ? found : nullptr;
}

std::uint64_t Site::ticks_in(std::chrono::nanoseconds time) const {
  return static_cast<std::uint64_t>(time / engine_.options().heartbeat_interval);
}

}  // namespace raftkit::placement
