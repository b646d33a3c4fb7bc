#include "hub/links.hpp"

#include <algorithm>
#include <span>

namespace raftkit::hub {

namespace {

constexpr std::size_t kMostHosts = 4'096;
constexpr std::uint64_t kTimeoutsToKeepUnused = 10;
constexpr std::uint64_t kBeatsToMiss = 4;

}  // namespace

// --- which hosts there are

const Links::Link* Links::find(NodeId host) const {
  const auto at = links_.find(host);
  return at == links_.end() ? nullptr : &at->second;
}

Links::Link& Links::find_or_add(NodeId host) {
  const auto [at, is_new] = links_.try_emplace(host);
  if (is_new) {
    at->second.heard_at = now_;
    if (auto former = former_urls_.extract(host)) at->second.last_urls = std::move(former.mapped());
    is_announced_ = false;
  }
  return at->second;
}

void Links::keep(Link& link) const {
  link.keep_until = now_ + kTimeoutsToKeepUnused * options_.election_timeout_ticks;
}

void Links::use(const PeerAddress& host) {
  Link& link = find_or_add(host.node);
  ++link.users;
  for (const std::string& url : host.peer_urls) {
    const auto known = std::find_if(
        link.urls.begin(), link.urls.end(), [&](const auto& each) { return each.first == url; });
    if (known != link.urls.end()) {
      ++known->second;
    } else {
      link.urls.emplace_back(url, 1);
      is_announced_ = false;
    }
  }
}

void Links::release(const PeerAddress& host) {
  Link& link = links_.at(host.node);
  for (const std::string& url : host.peer_urls) {
    for (auto& [known, count] : link.urls)
      count -= known == url ? 1U : 0U;
  }
  if (std::erase_if(link.urls, [](const auto& each) { return each.second == 0; }) > 0)
    is_announced_ = false;
  // A member that was learned from a notice has no URLs, and must not wipe the known ones.
  if (link.carries_groups && !host.peer_urls.empty()) link.last_urls = host.peer_urls;
  if (--link.users > 0) return;
  is_announced_ = false;
  // A replica that was removed there learns of that only from this host's answer.
  if (link.carries_groups) keep(link);
}

Result<void> Links::note_caller(const Introduction& host) {
  if (links_.size() >= kMostHosts && !links_.contains(host.node)) {
    return Error(Errc::overloaded,
                 "this host is connected with " + std::to_string(kMostHosts) + " hosts already");
  }
  Link& link = find_or_add(host.node);
  keep(link);
  if (host.peer_urls.empty() || host.peer_urls == link.last_urls) return {};
  link.last_urls = host.peer_urls;
  is_announced_ = false;
  return {};
}

void Links::announce() {
  if (std::exchange(is_announced_, true)) return;
  std::erase_if(links_, [this](const auto& each) {
    if (each.second.users > 0 || each.second.keep_until > now_) return false;
    foreign_.erase(each.first);
    tickets_.give_back(each.first);
    tickets_.on_ticket(each.first, 0);
    if (former_urls_.size() >= kMostHosts) former_urls_.clear();
    former_urls_[each.first] = each.second.last_urls;
    return true;
  });
  std::vector<PeerAddress> peers;
  peers.reserve(links_.size());
  for (const auto& [host, link] : links_)
    peers.push_back(address_of(host, link));
  ports_.set_peers(std::move(peers));
}

PeerAddress Links::address_of(NodeId host, const Link& link) const {
  if (const auto listed = listed_.find(host); listed != listed_.end())
    return {host, listed->second};
  PeerAddress peer{host};
  for (const auto& [url, count] : link.urls)
    peer.peer_urls.push_back(url);
  if (peer.peer_urls.empty()) peer.peer_urls = link.last_urls;
  return peer;
}

// --- inputs

void Links::on_report(const PeerReport& report) {
  constexpr std::uint64_t repeated_within_milliseconds = 45'000;
  const std::uint64_t repeated_at =
      now_ + repeated_within_milliseconds / options_.tick_milliseconds;
  if (report.state == PeerState::rejected && report.by == PeerReport::By::us &&
      (report.error == Errc::cluster_mismatch || report.error == Errc::member_mismatch))
    misdirected_until_ = repeated_at;
  const auto at = links_.find(report.peer);
  if (at == links_.end()) return;
  Link& link = at->second;
  if (report.state != PeerState::dropping && report.error.code()) link.failure = report;
  switch (report.state) {
    case PeerState::connected:
      link.failure.reset();
      link.is_outage_reported = false;
      link.connection = report;
      link.carries_groups = ports_.carries_groups(report.peer);
      if (link.carries_groups) link.is_beat_due = has_output_ = true;
      break;
    case PeerState::connecting:
    case PeerState::disconnected:
      if (link.connection || link.lost_at == 0) link.lost_at = now_;
      link.connection.reset();
      break;
    case PeerState::refused:
      link.heard_since.reset();
      link.alive_until = 0;
      break;
    case PeerState::rejected:
      if (report.error != Errc::member_mismatch) link.alive_until = repeated_at;
      if (report.error == Errc::duplicate_member) clone_ = {report, now_};
      if (report.error == Errc::history_mismatch && report.by == PeerReport::By::peer)
        other_history_ = report.error;
      break;
    case PeerState::dropping:
      break;
  }
}

/// A member without a leader asks for votes at least once in two election timeouts.
void Links::on_message(NodeId host) {
  if (const auto at = links_.find(host); at != links_.end())
    at->second.alive_until = now_ + 3 * std::uint64_t{options_.election_timeout_ticks};
}

Links::Arrival Links::on_notices(NodeId host, const Notices& notices) {
  const auto at = links_.find(host);
  if (at == links_.end()) return Arrival::unknown_host;
  Link& link = at->second;
  link.wants_beats = notices.wants_beats;
  if (notices.wants_beats) keep(link);
  if (origin_ != 0 && notices.origin != 0 && notices.origin != origin_) {
    if (foreign_.insert_or_assign(host, now_).second)
      ports_.observe({HostEvent::Kind::peer_foreign, host});
    return Arrival::unknown_host;
  }
  foreign_.erase(host);
  const bool is_same_process = link.heard_since && notices.epoch == link.epoch;
  const bool is_in_order = is_same_process && notices.number == link.expected_number;
  if (!link.heard_since) ports_.observe({HostEvent::Kind::peer_heard, host});
  if (!is_same_process) link.heard_since = now_;
  link.heard_at = now_;
  link.beat_ticks = (std::uint64_t{notices.beat_milliseconds} + options_.tick_milliseconds - 1) /
                    options_.tick_milliseconds;
  link.epoch = notices.epoch;
  link.expected_number = notices.number + 1;
  link.cannot_write = notices.cannot_write;
  tickets_.on_grant(host, notices.granted_ticket);
  // A host that cannot hear the grant must not hold a place.
  set_ticket_of(host, link.connection ? notices.ticket : 0);
  return is_in_order ? Arrival::in_order : Arrival::after_gap;
}

std::vector<NodeId> Links::tick() {
  ++now_;
  std::vector<NodeId> silent;
  for (auto& [host, link] : links_) {
    if (link.users == 0 && link.keep_until <= now_) is_announced_ = false;
    if (link.users > 0 || link.wants_beats) link.is_beat_due = has_output_ = true;
    if (!link.heard_since) set_ticket_of(host, 0);
    maybe_report_outage(host, link);
    const std::uint64_t patience =
        std::max<std::uint64_t>(options_.election_timeout_ticks, kBeatsToMiss * link.beat_ticks);
    if (!link.heard_since || now_ - link.heard_at < patience) continue;
    link.heard_since.reset();
    link.wants_beats = false;
    if (link.users > 0) ports_.observe({HostEvent::Kind::peer_silent, host});
    silent.push_back(host);
  }
  return silent;
}

/// Members never start at the same moment, so a short outage is no news. The engine logs a
/// rejection at once.
void Links::maybe_report_outage(NodeId host, Link& link) {
  constexpr std::uint64_t timeouts = 3;
  if (link.users == 0 || link.connection || !link.failure ||
      link.failure->state == PeerState::rejected ||
      now_ < link.lost_at + timeouts * options_.election_timeout_ticks ||
      std::exchange(link.is_outage_reported, true))
    return;
  ports_.observe({HostEvent::Kind::peer_unreachable, host, link.failure->error.message()});
}

// --- tickets for snapshots

void Links::set_ticket_of(NodeId host, std::uint64_t ticket) {
  if (!tickets_.on_ticket(host, ticket)) return;
  for (auto& [each, link] : links_) {
    if (tickets_.granted_to(each) != 0) link.is_beat_due = has_output_ = true;
  }
}

void Links::keep_tickets(const std::function<bool(NodeId)>& is_wanted) {
  for (auto& [host, link] : links_) {
    if (is_wanted(host) ? tickets_.ask(host) : tickets_.give_back(host))
      link.is_beat_due = has_output_ = true;
  }
}

void Links::give_ticket_back(NodeId host) {
  if (tickets_.give_back(host)) links_.at(host).is_beat_due = has_output_ = true;
}

/// A host that has just started may be connected but not yet heard, while others hold its places.
bool Links::admits_snapshot(NodeId host) const {
  return connection(host) == nullptr || is_single_node(host) ||
         (is_heard(host) && tickets_.is_granted_by(host));
}

// --- outputs

void Links::notify(NodeId host, const Notice& notice) {
  const auto at = links_.find(host);
  if (at == links_.end()) return;
  at->second.queued.push_back(notice);
  has_output_ = true;
}

void Links::notify_all(const Notice& notice) {
  for (const auto& [host, link] : links_)
    notify(host, notice);
}

bool Links::send() {
  if (!std::exchange(has_output_, false)) return false;
  bool has_sent = false;
  for (auto& [host, link] : links_) {
    if (!std::exchange(link.is_beat_due, false) && link.queued.empty()) continue;
    send(host, link);
    has_sent = has_sent || (link.connection && link.carries_groups);
  }
  return has_sent;
}

/// What cannot be sent still uses up its number, so that the receiver notices the loss.
void Links::send(NodeId host, Link& link) {
  const std::vector<Notice> queued = std::exchange(link.queued, {});
  std::span<const Notice> rest = queued;
  do {
    const auto part = rest.first(std::min(rest.size(), Notices::kMost));
    rest = rest.subspan(part.size());
    const Notices notices{options_.epoch,
                          link.next_number++,
                          {part.begin(), part.end()},
                          link.users > 0,
                          cannot_write_,
                          tickets_.asked_of(host),
                          tickets_.granted_to(host),
                          options_.tick_milliseconds,
                          origin_};
    if (link.connection && link.carries_groups) ports_.queue_notices(host, encode(notices));
  } while (!rest.empty());
}

// --- queries

std::vector<NodeId> Links::hosts() const {
  std::vector<NodeId> all;
  all.reserve(links_.size());
  for (const auto& [host, link] : links_)
    all.push_back(host);
  return all;
}

const PeerReport* Links::connection(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->connection ? &*link->connection : nullptr;
}

bool Links::is_single_node(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->connection && !link->carries_groups;
}

bool Links::takes_commit_notices(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->heard_since && link->carries_groups;
}

bool Links::is_heard(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->heard_since;
}

bool Links::shows_life(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && (link->connection || link->heard_since || now_ < link->alive_until);
}

Links::Outage Links::outage_of(NodeId host) const {
  const Link* link = find(host);
  if (link == nullptr) return {};
  const std::uint64_t silent = link->heard_at == 0 ? 0 : now_ - link->heard_at;
  if (link->connection) return {silent, {}};
  return {std::max(silent, now_ - link->lost_at), link->failure};
}

std::optional<PeerAddress> Links::foreign_caller() const {
  constexpr std::uint64_t timeouts = 3;
  for (const auto& [host, heard_at] : foreign_) {
    if (now_ < heard_at + timeouts * options_.election_timeout_ticks)
      return address_of(host, links_.at(host));
  }
  return std::nullopt;
}

bool Links::cannot_write(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->cannot_write;
}

bool Links::knows_one_that_cannot_write() const {
  return std::ranges::any_of(
      links_, [](const auto& each) { return each.second.cannot_write && each.second.heard_since; });
}

std::uint64_t Links::heard_ticks(NodeId host) const {
  const Link* link = find(host);
  return link != nullptr && link->heard_since ? now_ - *link->heard_since : 0;
}

std::uint64_t Links::silent_ticks(NodeId host) const {
  const Link* link = find(host);
  return link == nullptr ? 0 : now_ - link->heard_at;
}

}  // namespace raftkit::hub
