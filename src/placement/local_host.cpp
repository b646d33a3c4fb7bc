#include "placement/local_host.hpp"

#include <algorithm>

#include "base/records.hpp"
#include "base/reserve_log.hpp"
#include "driver/peers/era.hpp"
#include "placement/spread.hpp"

namespace raftkit::placement {

History history_of(const driver::Driver& replica) {
  return {replica.membership()->founding_digest, driver::era_of(replica.term())};
}

LocalHost::LocalHost(runtime::GroupManager& host, Setup given)
    : manager_(host),
      engine_(host.engine()),
      setup_(std::move(given)),
      self_{host.options().self,
            setup_.options.zone,
            setup_.options.machine,
            false,
            false,
            setup_.founds_alone || (setup_.founding_hosts.size() == 1 &&
                                    setup_.founding_hosts.front().id == host.options().self.id),
            setup_.kernel,
            true},
      rules_(make_rules()) {}

Rules LocalHost::make_rules() const {
  const PlacementOptions& options = setup_.options;
  Rules made{{},
             options.replicas,
             options.max_moves,
             std::max(ticks_in(options.replace_after), 3 * timeout_ticks()),
             5 * timeout_ticks(),
             setup_.balances_leaders,
             {options.first_group, options.groups}};
  for (std::uint64_t each = 0; each < options.groups; ++each)
    made.first_groups.try_emplace(GroupId{options.first_group.value + each});
  for (const auto& [group, seed] : setup_.backup)
    made.first_groups[group].is_from_backup = true;
  for (const GroupId group : setup_.removed)
    made.first_groups[group].stage = Stage::removed;
  return made;
}

void LocalHost::start() {
  has_run_before_ = origin() != 0;
  manager_.set_cluster_hold(setup_.held_level ? setup_.held_level : ceiling());
  if (dynamic_cast<base::ReserveLog*>(&engine_.log()) != nullptr) engine_.hub().open_reserve();
  engine_.set_standing(*this);
  requests().serve(runtime::Topic::verdict, [this](NodeId from, const Bytes&, auto reply) {
    reply(Bytes());
    contest(from,
            {Errc::history_mismatch,
             "host " + to_string(from) + " has met another history of this cluster"});
  });
  connect();
}

void LocalHost::tick() {
  ++now_;
  if (!is_informed_) ask_for_news();
  if (now_ % timeout_ticks() == 0 && origin() != catalog().origin()) store_origin(origin());
  if (now_ % timeout_ticks() == 0) follow_held_level();
  if (now_ % timeout_ticks() == 0) store_range();
  // A lone founder has started without its volume while the others were down. Several hosts could
  // as well be a new cluster that meets a leftover of an earlier one, so they only raise the alert.
  join_policy_.set_contested(self_.is_founder && list_->hosts.size() == 1 &&
                             (links().foreign_caller() || links().is_mistaken_for_another()));
  stop_if_clone();
  if (const auto& told = links().other_history()) contest({}, *told);
}

/// Old hosts that still run call a restored founder within a second. It has acknowledged nothing
/// then, so they stop alone.
base::Standing LocalHost::standing() const {
  using enum base::Standing::Stage;
  if (is_marked_) return {barred, origin()};
  if (origin() == 0 || (!has_run_before_ && now_ < ticks_in(std::chrono::seconds(2))))
    return {founding, origin()};
  const hub::HubStatus groups = engine_.hub().status();
  const bool serves = is_informed_ && !is_impostor() && groups.leaderless < groups.groups;
  return {serves ? serving : begun, origin()};
}

bool LocalHost::is_former_founder(NodeId peer) const {
  return list_->former_founders.contains(peer) ||
         (!list_->hosts.empty() && !list_->hosts.contains(peer) &&
          std::ranges::contains(setup_.heritage.lone_founders, peer, &PeerAddress::node));
}

/// The other hosts of this side may know no address of the other side.
void LocalHost::contest(NodeId /*peer*/, const Error& why) {
  if (is_marked_) return;
  for (const NodeId host : without(peers(), id()))
    requests().ask(host, runtime::Topic::verdict, {}, timeout_ticks(), [](const Result<Bytes>&) {});
  stop_with_mark(setup_.mark_as_replaced, {why.code(), why.message() + base::kChooseSide});
}

/// Otherwise it would take the original's place at that one's next restart.
void LocalHost::stop_if_clone() {
  const auto& clone = links().clone();
  if (!clone || clone->refusal.by != PeerReport::By::peer) return;
  // This host's copy of the addresses may be older than a move, so a majority overrules it.
  const auto own = addresses_.hosts.find(id());
  const bool is_listed =
      own != addresses_.hosts.end() && own->second.member.peer_urls == self_.member.peer_urls;
  const auto refuses = [this](NodeId host) {
    const auto failure = links().outage_of(host).report;
    return failure && failure->by == PeerReport::By::peer &&
           failure->error == Errc::duplicate_member;
  };
  const std::vector<NodeId> others = without(peers(), id());
  if (is_listed && 2 * std::ranges::count_if(others, refuses) <= std::ssize(others)) return;
  const Error& error = clone->refusal.error;
  stop_with_mark(setup_.mark_as_clone,
                 {error.code(),
                  error.message() + ". This host is the copy: start it with an empty --data-dir"});
}

void LocalHost::stop_with_mark(const std::function<void()>& mark, const Error& error) {
  if (std::exchange(is_marked_, true)) return;
  with_files([this, mark, error] {
    mark();
    in_strand([this, error] {
      if (!is_finished()) fail(error);
    });
  });
}

/// Hosts 2 and 3 were lost, and host 1 was recovered. When they return, they are a quorum of the
/// old history, and would acknowledge writes until their coordinator happens to poll host 1.
void LocalHost::ask_for_news() {
  const std::vector<NodeId> hosts = peers();
  for (const NodeId host : hosts) {
    if (!requests().can_reach(host) || !has_answered_.try_emplace(host).second) continue;
    ask_for_list(host, [this, host](bool is_answered) { has_answered_[host] = is_answered; });
  }
  const auto has_answered = [this](NodeId host) {
    return has_answered_.contains(host) && has_answered_.at(host);
  };
  // Without a list, the peers are only the founders, and the recovered host may be none of them.
  is_informed_ =
      now_ >= 2 * timeout_ticks() || (list_->is_begun && std::ranges::all_of(hosts, has_answered));
}

void LocalHost::ask_for_list(NodeId host, const std::function<void(bool)>& done) {
  requests().ask(host,
                 runtime::Topic::host_list,
                 base::encode_record(list_->version),
                 timeout_ticks(),
                 [this, done](const Result<Bytes>& reply) {
                   adopt(reply);
                   done(reply || reply.error() == Errc::not_supported);
                 });
}

void LocalHost::adopt(const Result<Bytes>& encoded) {
  auto list = base::decode_record<HostList>(encoded);
  if (!list || list->version <= list_->version || engine_.is_finished()) return;
  const JoinPolicy::Verdict verdict = join_policy_.on_list(*list, directory());
  if (!verdict.takes_list) return;
  if (verdict.takes_origin) store_origin(list->origin);
  list_ = std::make_shared<const HostList>(*std::move(list));
  engine_.hub().leaders().set_cordoned(list_->is_cordoned(id()));
  objection_ = list_->is_begun ? list_->objection_to(rules_.range, stored_range_) : "";
  connect();
  follow_held_level();
  store_range();
}

void LocalHost::on_polled(const Poll& poll) {
  adopt(poll.list);
  if (list_->version >= poll.list_version) {
    is_list_current_ = true;
    if (addresses_.version > list_->version) connect();
  }
  join_policy_.on_listed(poll.store, directory());  // The list of a twin may have a higher version.
}

/// A list that objects may be out of date. A host that was just upgraded has no record, and
/// must not wait for a list that no host has.
bool LocalHost::has_right_range() const {
  if (list_->is_begun && objection_.empty()) return true;
  if (!objection().empty()) return false;
  if (stored_range_) return *stored_range_ == rules_.range;
  return is_informed_ && !list_->is_begun && (origin() != 0 || directory().has_replicas);
}

/// A write that fails is repeated at a later tick.
void LocalHost::store_range() {
  if (!list_->is_begun || !objection_.empty() || !setup_.store_range ||
      stored_range_ == rules_.range)
    return;
  with_files([this, before = std::exchange(stored_range_, rules_.range)] {
    if (!setup_.store_range(rules_.range)) in_strand([this, before] { stored_range_ = before; });
  });
}

/// A coordinator of 0.8.0 gives the list no level, and then no group may rise. Only the first
/// groups of a new cluster need not wait, because no earlier release has run there.
std::optional<std::uint32_t> LocalHost::ceiling() const {
  const auto held = list_->held_level();
  if (!list_->level && !has_run_before_ && !setup_.founding_hosts.empty()) return held;
  const std::uint32_t level = list_->level.value_or(0);
  return std::min(level, held.value_or(level));
}

/// While its replica replays the log, this host may see a list from before the hold, so only a
/// current list raises the ceiling. A write that fails is repeated at a later tick.
void LocalHost::follow_held_level() {
  const auto level = ceiling();
  if (!is_list_current_ && !(list_->held_level() && level <= stored_level_.value_or(*level)))
    return;
  manager_.set_cluster_hold(level);
  if (level == stored_level_ || !setup_.store_held_level || std::exchange(is_storing_level_, true))
    return;
  with_files([this, level] {
    in_strand([this, level, is_stored = setup_.store_held_level(level).has_value()] {
      is_storing_level_ = false;
      if (is_stored) stored_level_ = level;
    });
  });
}

void LocalHost::store_origin(std::uint64_t origin) {
  engine_.hub().store_origin(origin);
  engine_.schedule_turn();
}

JoinPolicy::Directory LocalHost::directory() const {
  return {origin(), catalog().size() > (catalog().member_of(kHostListGroup) ? 1U : 0U)};
}

void LocalHost::read_list(Freshness freshness, const std::function<void(bool)>& done) {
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

void LocalHost::search() {
  const auto answers = setup_.find_hosts ? setup_.find_hosts() : std::vector<FoundHost>();
  const ClusterId cluster = manager_.options().cluster;
  if (!answers.empty()) has_found_other_cluster_ = has_other_cluster(cluster, answers);
  std::vector<PeerAddress> found = hosts_of(cluster, answers);
  std::erase_if(found, [this](const PeerAddress& each) { return each.node == id(); });
  if (found.empty()) return;
  contacts_ = std::move(found);
  connect();
}

/// A replica that replays its log shows lists that are older than the stored addresses. A write
/// that fails is not repeated, because the next list brings the addresses again.
void LocalHost::store_addresses() {
  if (list_->hosts.empty() || (list_->version < addresses_.version && !is_list_current_)) return;
  HostList next{list_->version};
  for (const auto& [host, listed] : list_->hosts)
    next.hosts[host].member = {.id = host, .peer_urls = listed.member.peer_urls};
  const auto member_of = [](const auto& each) { return each.second.member; };
  const bool is_new = !std::ranges::equal(next.hosts, addresses_.hosts, {}, member_of, member_of);
  addresses_ = next;
  if (is_new && setup_.store_addresses)
    with_files([this, next] { static_cast<void>(setup_.store_addresses(next)); });
}

/// A contact counts until the list has the same address for it.
void LocalHost::connect() {
  store_addresses();
  std::map<NodeId, std::vector<std::string>> urls;
  for (const HostList* known : {&std::as_const(addresses_), list_.get()}) {
    for (const auto& [host, listed] : known->hosts)
      urls.try_emplace(host, listed.member.peer_urls);
  }
  for (const auto& [host, member] : list_->former_founders) {
    if (!std::ranges::contains(list_->departed, host)) urls.try_emplace(host, member.peer_urls);
  }
  for (const PeerAddress& founder : setup_.heritage.lone_founders) {
    const auto has_address = [&](const auto& each) { return each.second == founder.peer_urls; };
    if (!list_->hosts.empty() && std::ranges::none_of(urls, has_address))
      urls.try_emplace(founder.node, founder.peer_urls);
  }
  if (urls.empty()) {
    for (const Member& founder : setup_.founding_hosts)
      urls.try_emplace(founder.id, founder.peer_urls);
  }
  std::erase_if(contacts_, [&](const PeerAddress& each) {
    return !list_->hosts.empty() &&
           (!urls.contains(each.node) || urls.at(each.node) == each.peer_urls);
  });
  for (const PeerAddress& each : contacts_) {
    for (const std::string& url : each.peer_urls) {
      if (!std::ranges::contains(urls[each.node], url)) urls[each.node].push_back(url);
    }
  }
  urls.erase(id());
  hub::Links& links = engine_.hub().links();
  std::vector<PeerAddress> wanted;
  for (const auto& [host, own] : urls)
    links.use(wanted.emplace_back(PeerAddress{host, own}));
  for (const PeerAddress& each : std::exchange(linked_, wanted))
    links.release(each);
  links.set_listed(std::move(urls));
}

std::vector<NodeId> LocalHost::peers() const {
  std::vector<NodeId> hosts = links().hosts();
  std::erase_if(
      hosts, [this](NodeId host) { return links().is_foreign(host) || is_former_founder(host); });
  return hosts;
}

void LocalHost::never_found(GroupId group) {
  engine_.hub().record_departure(group);
  engine_.schedule_turn();
}

bool LocalHost::is_left_behind(GroupId group) const {
  const History listed = list_->history_of(group);
  const auto found = listed.era == 0 ? nullptr : find(group);
  return found != nullptr && found->replica().driver().has_been_member() &&
         listed.supersedes(history_of(found->replica().driver()));
}

std::shared_ptr<runtime::Group> LocalHost::running(GroupId group) const {
  return is_impostor() || list_->is_removed(group) || is_left_behind(group) ? nullptr : find(group);
}

std::shared_ptr<runtime::Group> LocalHost::find(GroupId group) const {
  auto found = engine_.is_finished() ? nullptr : engine_.find(group);
  return found != nullptr && found->replica().driver().takes_requests() ? found : nullptr;
}

std::uint64_t LocalHost::ticks_in(std::chrono::nanoseconds time) const {
  return static_cast<std::uint64_t>(time / engine_.options().heartbeat_interval);
}

}  // namespace raftkit::placement
