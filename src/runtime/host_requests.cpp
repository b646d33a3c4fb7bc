#include "runtime/host_requests.hpp"

#include <utility>

#include "raftkit/host_types.hpp"

#include "runtime/engine.hpp"

namespace raftkit::runtime {

namespace {

// The IDs of the application's requests count up from below 2^63.
constexpr std::uint64_t kMarkBits = std::uint64_t{0xff} << 56U;
constexpr std::uint64_t kRequestMark = std::uint64_t{0xfe} << 56U;
constexpr std::uint64_t kReplyMark = kMarkBits;

}  // namespace

bool HostRequests::uses_group_0(NodeId host) const {
  return !engine_.is_hosted() || engine_.hub().links().is_single_node(host);
}

bool HostRequests::is_self(NodeId host) const {
  return host == engine_.options().hub.self;
}

bool HostRequests::can_reach(NodeId host) const {
  const hub::Links& links = engine_.hub().links();
  return !is_stopped_ && (is_self(host) || (links.connection(host) != nullptr &&
                                            (links.is_heard(host) || uses_group_0(host))));
}

/// The epoch keeps a reply to the previous process from matching.
std::uint64_t HostRequests::next_id(Topic topic) {
  return ((engine_.options().hub.epoch + ++count_) << 8U & ~kMarkBits) |
         static_cast<std::uint8_t>(topic);
}

Result<std::uint64_t> HostRequests::send(NodeId host, Topic topic, const Bytes& request) {
  if (!can_reach(host)) return is_stopped_ ? Errc::stopped : Errc::peer_unreachable;
  // New calls would take the room for which a large reply waits.
  if ((topic == Topic::propose || topic == Topic::query) && !backlogs_[host].replies.empty())
    return Errc::overloaded;
  const std::uint64_t id = next_id(topic);
  const auto sent = uses_group_0(host) ? engine_.send_reply({}, host, id | kRequestMark, request)
                                       : engine_.send_request(kHostListGroup, host, id, request);
  return sent.transform([id] { return id; });
}

void HostRequests::ask(
    NodeId host, Topic topic, const Bytes& request, std::uint64_t timeout_ticks, Reply done) {
  const bool is_own = is_self(host) && !is_stopped_;
  const auto id = is_own ? next_id(topic) : send(host, topic, request);
  if (!id) return done(id.error());
  await(host, *id, timeout_ticks, std::move(done));
  if (is_own) on_request(host, *id, request);
}

void HostRequests::on_request(NodeId from, std::uint64_t id, const Bytes& request) {
  auto reply = [this, from, id](Result<Bytes> outcome) {
    if (is_stopped_) return;
    is_self(from) ? on_reply(from, id, std::move(outcome)) : send_reply(from, id, outcome);
  };
  const auto handler = handlers_.find(static_cast<Topic>(id & 0xffU));
  handler == handlers_.end() ? reply(Errc::not_supported) : handler->second(from, request, reply);
}

void HostRequests::send_reply(NodeId to, std::uint64_t id, const Result<Bytes>& reply) {
  if (offer_reply(to, id, reply)) return;
  Backlog& backlog = backlogs_[to];
  backlog.replies.emplace_back(id, reply);
  *backlog.is_congested = true;
}

/// The caller may wait for as long as it hears this host, so it must learn of a refused reply.
bool HostRequests::offer_reply(NodeId to, std::uint64_t id, const Result<Bytes>& reply) {
  const auto [group, marked] =
      uses_group_0(to) ? std::pair(GroupId(), id | kReplyMark) : std::pair(kHostListGroup, id);
  const auto sent = engine_.send_reply(group, to, marked, reply);
  if (sent) {
    constexpr std::size_t most_remembered = 16'384;
    if (answered_.size() == most_remembered) answered_.pop_front();
    answered_.push_back({to, id, now_});
    return true;
  }
  if (sent.error() == Errc::overloaded) return false;
  // The caller would take peer_unreachable to mean that its request has not arrived.
  const Error error =
      sent.error() == Errc::message_too_large ? sent.error() : Error(Errc::timed_out);
  if (!engine_.send_reply(group, to, marked, error)) unanswered_.push_back({to, id, error});
  return true;
}

bool HostRequests::maybe_take(NodeId from, std::uint64_t id, const Result<Bytes>& reply) {
  if (id < kRequestMark) return false;
  if (id >= kReplyMark) {
    on_reply(from, id & ~kMarkBits, reply);
  } else if (reply) {
    on_request(from, id & ~kMarkBits, *reply);
  }
  return true;
}

/// Each direction has its own connection. Host 4 answers host 5, and its connection breaks with the
/// reply inside. Host 5 soon hears host 4 again, and would wait for as long as its caller does. It
/// ignores the error if the reply has arrived.
void HostRequests::on_lost(NodeId host) {
  for (const Answered& each : answered_) {
    if (each.from == host) unanswered_.push_back({host, each.id, Errc::timed_out});
  }
  std::erase_if(answered_, [host](const Answered& each) { return each.from == host; });
  pending_.fail(host, Errc::peer_unreachable);
}

void HostRequests::tick() {
  ++now_;
  const std::uint64_t timeout_ticks = engine_.options().hub.election_timeout_ticks;
  while (!answered_.empty() && answered_.front().at + 2 * timeout_ticks < now_)
    answered_.pop_front();
  for (const Unanswered& each : std::exchange(unanswered_, {})) {
    if (!is_stopped_ && engine_.hub().links().is_heard(each.from))
      send_reply(each.from, each.id, each.error);
  }
  for (auto& [host, backlog] : backlogs_) {
    auto& replies = backlog.replies;
    while (!replies.empty() && !is_stopped_ &&
           offer_reply(host, replies.front().first, replies.front().second))
      replies.pop_front();
    *backlog.is_congested = !replies.empty();
  }
  pending_.tick([this](NodeId host) { return !can_reach(host); });
}

void HostRequests::stop() {
  is_stopped_ = true;
  handlers_.clear();
  pending_.fail_if(Errc::stopped, [](NodeId) { return true; });
}

}  // namespace raftkit::runtime
