#include "placement/coordinator.hpp"

#include <algorithm>

#include "base/records.hpp"
#include "driver/peers/era.hpp"

namespace raftkit::placement {

namespace {

ListChange first_change(const LocalHost& local_host, std::uint64_t new_origin) {
  ListChange first{{local_host.self()}};
  first.service = local_host.setup().proven;
  first.origin = local_host.origin() != 0 ? local_host.origin() : new_origin;
  for (const Member& each : local_host.setup().founding_hosts)
    first.described.push_back({{.id = each.id, .peer_urls = each.peer_urls}});
  return first;
}

}  // namespace

void Coordinator::tick() {
  if (!next_round_ || local_host_.now() < *next_round_) return;
  next_round_.reset();
  local_host_.read_list(LocalHost::Freshness::linearizable,
                        [weak = weak_from_this()](bool is_read) {
                          const auto self = weak.lock();
                          if (self == nullptr) return;
                          if (is_read) return self->poll();
                          self->plan_.orders.clear();
                          self->next_round_ = 0;
                        });
}

void Coordinator::poll() {
  const HostListPtr list = local_host_.shared_list();
  if (list->hosts.empty()) return commit(first_change(local_host_, new_origin_));
  if (planned_for_ == nullptr || planned_for_->version != list->version) plan_.overview.outdate();
  // The orders were planned in the previous round, which may have been before a pause or a cordon.
  if (planned_for_ != nullptr &&
      (list->is_paused != planned_for_->is_paused || list->cordons != planned_for_->cordons))
    plan_.orders.clear();
  planned_for_ = list;
  open_polls_ = list->hosts.size();
  Bytes encoded;
  for (const auto& [id, listed] : list->hosts) {
    const auto seen = survey_.hosts.find(id);
    const bool has_list = seen != survey_.hosts.end() && seen->second.report &&
                          seen->second.report->list_version >= list->version;
    if (!has_list && encoded.empty()) encoded = base::encode_record(*list);
    const Poll request{listed.member.store,
                       has_list ? Bytes() : encoded,
                       std::move(plan_.orders[id]),
                       plan_.overview,
                       list->version};
    local_host_.requests().ask(id,
                               runtime::Topic::poll,
                               base::encode_record(request),
                               2 * local_host_.timeout_ticks(),
                               [weak = weak_from_this(), host = id](const Result<Bytes>& reply) {
                                 const auto self = weak.lock();
                                 if (self == nullptr) return;
                                 if (auto report = base::decode_record<HostReport>(reply))
                                   self->round_.reports[host] = *std::move(report);
                                 if (--self->open_polls_ == 0 && !self->local_host_.is_finished())
                                   self->decide();
                               });
  }
}

void Coordinator::decide() {
  round_.now = local_host_.now();
  // A list of a higher era means that a recovery has left this coordinator behind. The hosts that
  // have that list do not obey this coordinator, so it fetches their list.
  for (const auto& [host, report] : round_.reports) {
    if (driver::era_of(report.list_version.term) > driver::era_of(term_))
      local_host_.ask_for_list(host);
  }
  for (const auto& [id, listed] : planned_for_->hosts) {
    if (local_host_.requests().can_reach(id)) round_.heard.insert(id);
  }
  survey_.take(*planned_for_, std::exchange(round_, {}), local_host_.rules());
  surveyed_ = planned_for_;
  // A new coordinator does not know the moves that have just ended, and the free space may not show
  // them yet. If it began moves at once, it could plan too much for one disk.
  std::optional<Rules> cautious;
  const auto own = survey_.hosts.find(local_host_.id());
  if (own != survey_.hosts.end() &&
      local_host_.now() < own->second.missed_at + local_host_.rules().steady_ticks / 2)
    cautious.emplace(local_host_.rules()).max_moves = 0;
  Plan next = make_plan(*planned_for_, survey_, cautious ? *cautious : local_host_.rules());
  survey_.note_moves(next.overview.moves);
  for (const auto& [group, host] : next.failed_targets)
    survey_.note_called_off(group, host);
  if (next.needs_origin) next.change.origin = new_origin_;
  log_news(next);
  plan_ = std::move(next);
  commit(plan_.change);
}

Result<Overview> Coordinator::forecast(const ListChange& change) const {
  if (surveyed_ == nullptr) return Errc::no_leader;
  HostList list = *surveyed_;
  list.apply({.retired = change.retired, .paused = false});
  Rules rules = local_host_.rules();
  rules.max_moves = survey_.groups.size();
  rules.is_forecast = true;
  Overview overview = make_plan(list, survey_, rules).overview;
  overview.moves.clear();
  return overview;
}

void Coordinator::commit(const ListChange& change) {
  const Bytes command = base::encode_record(change);
  const auto group = local_host_.running(kHostListGroup);
  if (command.empty() || group == nullptr) {
    next_round_ = local_host_.now() + (plan_.orders.empty() ? local_host_.timeout_ticks() : 1);
    return;
  }
  const auto done = [weak = weak_from_this()](error_code failed, const ProposeResult&) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (failed) self->plan_.orders.clear();
    self->next_round_ = self->local_host_.now() + (failed ? self->local_host_.timeout_ticks() : 1);
  };
  group->propose(command, local_host_.back_in_strand<error_code, ProposeResult>(done), term_);
}

void Coordinator::log_news(const Plan& next) const {
  LogSink& log = local_host_.log();
  for (const auto& [host, is_dead] : next.change.dead) {
    if (!is_dead) continue;
    log.log(LogLevel::warn,
            "host_dead",
            "a host has been unreachable for replace_after, or a new host has its name or address, "
            "so it now counts as dead",
            {{"host", planned_for_->name_of(host)}});
  }
  for (const std::string& reason : next.overview.waiting) {
    if (!std::ranges::contains(plan_.overview.waiting, reason))
      log.log(LogLevel::info, "placement_waits", "the placement waits", {{"reason", reason}});
  }
}

}  // namespace raftkit::placement
