#include "testing/simulation/sim_transport.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/founders.hpp"
#include "testing/check.hpp"
#include "testing/simulation/checks/sim_traffic.hpp"
#include "testing/simulation/sim_files.hpp"

namespace raftkit::testing {

namespace {

Error gone() {
  return {Errc::peer_unreachable, "the connection broke"};
}

std::vector<std::byte> bytes_of(wire::WriteBatch& batch) {
  std::vector<std::byte> bytes;
  std::size_t size = 0;
  for (const auto piece : batch.buffers())
    size += piece.size();
  bytes.reserve(size);
  for (const auto piece : batch.buffers())
    bytes.append_range(piece);
  return bytes;
}

}  // namespace

SimTransport::SimTransport(const Surroundings& around, SimProcess& process, SimTap& traffic)
    : network_(around.network),
      directory_(around.directory),
      random_(around.random),
      marks_(around.marks),
      link_options_(around.link),
      process_(process),
      handler_(traffic),
      is_listening_(around.is_listening),
      calls_back_(around.calls_back),
      window_bytes_(around.window_bytes),
      max_message_bytes_(around.max_message_bytes),
      decoder_(kMaxMessageBytes),
      encounters_(around.heritage),
      on_call_(around.on_call) {}

Result<void> SimTransport::start(TransportHandler& handler, LocalIdentity identity) {
  handler_.pass_on_to(handler);
  identity_ = std::move(identity);
  if (is_listening_) directory_[identity_.node] = this;
  next_tick_ = process_.now();
  tick();
  return {};
}

void SimTransport::stop(std::function<void()> done) {
  close();
  process_.post(SimTime(0), std::move(done));
}

void SimTransport::close() {
  abandon_transfers();
  if (is_listening_) directory_.erase(identity_.node);
  for (auto& [id, peer] : peers_) {
    if (peer->stream != nullptr) network_.leave_sender(peer->stream, farewell_);
  }
  for (auto& [id, caller] : callers_)
    network_.leave_receiver(caller.stream, farewell_);
  peers_.clear();
  callers_.clear();
}

transport::TimePoint SimTransport::now() const {
  return transport::TimePoint(process_.now());
}

// --- calling

void SimTransport::set_peers(std::vector<PeerAddress> peers) {
  std::map<NodeId, const PeerAddress*> wanted;
  for (const PeerAddress& address : peers) {
    if (address.node != identity_.node) wanted.emplace(address.node, &address);
  }
  for (auto& [id, peer] : peers_) {
    if (wanted.contains(id)) continue;
    peer->link.remove(now());
    let_go(id);
  }
  wanted_.clear();
  for (const auto& [id, address] : wanted) {
    wanted_.insert(id);
    if (const auto caller = callers_.find(id); caller != callers_.end())
      caller->second.leaves_at.reset();
    const auto known = peers_.find(id);
    if (known != peers_.end() && !known->second->link.is_done()) {
      known->second->link.set_address(*address, now());
    } else {
      if (known != peers_.end()) hang_up(*known->second);
      peers_[id] = std::make_unique<Peer>(
          transport::PeerLink(*address, link_options_, random_.next(), now()));
      if (calls_back_ && callers_.contains(id))
        peers_[id]->link.nudge(now(), callers_.at(id).callback);
    }
  }
  // Not from inside this call: what follows is told to the handler.
  process_.post(SimTime(0), [this] {
    std::vector<NodeId> all;
    for (const auto& [id, peer] : peers_)
      all.push_back(id);
    for (const NodeId id : all) {
      pump(id);
      drive(id);
    }
  });
}

void SimTransport::drive(NodeId to) {
  const auto found = peers_.find(to);
  if (found == peers_.end()) return;
  Peer& peer = *found->second;
  for (bool is_busy = true; is_busy;) {
    const auto action = peer.link.poll(now());
    if (const auto* dial = std::get_if<transport::PeerLink::Dial>(&action)) {
      call(to, dial->url);
    } else if (std::holds_alternative<transport::PeerLink::HangUp>(action)) {
      hang_up(peer);
    } else {
      is_busy = false;
    }
  }
  for (PeerReport& report : peer.link.take_reports())
    handler_.on_peer(std::move(report));
  if (peer.link.is_done()) {
    peers_.erase(to);
    return;
  }
  const auto deadline = peer.link.deadline();
  if (!deadline || (peer.armed && *peer.armed <= deadline->time_since_epoch())) return;
  peer.armed = deadline->time_since_epoch();
  process_.post(std::max(SimTime(0), *peer.armed - process_.now()), [this, to, when = *peer.armed] {
    const auto still = peers_.find(to);
    if (still != peers_.end() && still->second->armed == when) still->second->armed.reset();
    drive(to);
  });
}

transport::Hello SimTransport::hello_to(NodeId to, std::uint64_t nonce) const {
  transport::Hello hello = transport::make_hello(
      identity_, to, transport::StreamKind::messages, handler_.knows_up_to(), nonce);
  hello.versions = versions();
  hello.process = process_number_;
  const MembershipPtr members = handler_.membership();
  hello.founding_digest = base::founding_digest_for(members, to);
  encounters_.introduce(hello, members);
  return hello;
}

void SimTransport::call_founders() {
  for (const PeerAddress& founder :
       encounters_.absent_founders(identity_.node, handler_.membership())) {
    transport::Hello hello = hello_to(founder.node, 0);
    hello.seeks_founder = true;
    if (on_call_) on_call_(founder.peer_urls.front(), hello);
    for (const auto& [id, other] : directory_) {
      if (network_.is_at(id, founder.peer_urls.front()) && !network_.is_cut(identity_.node, id))
        static_cast<void>(
            other->encounters_.admit(hello, other->identity_, other->handler_.membership()));
    }
  }
}

void SimTransport::call(NodeId to, const std::string& url) {
  Peer& peer = *peers_.at(to);
  const std::uint64_t attempt = peer.attempt = ++attempts_;
  peer.nonce = random_.next();
  transport::Hello hello = hello_to(to, peer.nonce);
  if (on_call_) on_call_(url, hello);
  const auto owner = std::ranges::find_if(
      directory_, [&](const auto& each) { return network_.is_at(each.first, url); });
  if (owner == directory_.end() && !network_.is_at(to, url)) return;  // No machine answers there.
  const NodeId at = owner == directory_.end() ? to : owner->first;
  // Whoever is called answers in its own process; a machine that is cut off does not answer.
  process_.post(network_.delay(identity_.node, at), [this, to, at, attempt, hello] {
    if (network_.is_cut(identity_.node, at) || network_.is_cut(at, identity_.node)) return;
    if (!network_.has_power(at)) return;
    const SimTime back = network_.delay(at, identity_.node);
    const auto called = directory_.find(at);
    if (called == directory_.end()) {
      process_.post(back, [this, to, attempt] {
        const auto still = peers_.find(to);
        if (still == peers_.end() || still->second->attempt != attempt) return;
        fail(to, PeerState::refused, Error(Errc::peer_unreachable, "connection refused"));
      });
      return;
    }
    SimTransport& other = *called->second;
    other.process_.run([this, home = process_.door(), &other, to, attempt, hello, back] {
      auto answer = other.welcome(hello);
      home.post(back, [this, to, attempt, answer = std::move(answer)]() mutable {
        answered(to, attempt, std::move(answer));
      });
    });
  });
}

void SimTransport::answered(NodeId to, std::uint64_t attempt, Result<Welcomed> answer) {
  const auto found = peers_.find(to);
  const bool is_stale = found == peers_.end() || found->second->attempt != attempt;
  if (is_stale || network_.is_cut(to, identity_.node)) {
    if (answer) network_.leave_sender(answer->stream, SimNetwork::Farewell::close);
    return;
  }
  Peer& peer = *found->second;
  peer.link.opened(now());
  if (!answer) return fail(to, PeerState::rejected, answer.error(), PeerReport::By::peer);
  if (auto admitted = handler_.admit(answer->welcome.introduction()); !admitted) {
    network_.leave_sender(answer->stream, SimNetwork::Farewell::close);
    return fail(to, PeerState::rejected, admitted.error());
  }
  peer.stream = answer->stream;
  peer.seed = wire::ConnectionSeed::from_nonces(peer.nonce, answer->welcome.nonce);
  peer.writer.emplace(peer.seed, kMaxMessageBytes);
  peer.last_progress = process_.now();
  peer.stream->on_taken = [this, to, stream = std::weak_ptr(peer.stream)] {
    process_.run([this, to, stream] {
      const auto still = peers_.find(to);
      const SimStreamPtr mine = stream.lock();
      if (mine == nullptr || still == peers_.end() || still->second->stream != mine) return;
      pump(to);
      drive(to);
    });
  };
  peer.stream->on_receiver_gone = [this, to, stream = std::weak_ptr(peer.stream)] {
    process_.run([this, to, stream] {
      const auto still = peers_.find(to);
      const SimStreamPtr mine = stream.lock();
      if (mine != nullptr && still != peers_.end() && still->second->stream == mine)
        fail(to, PeerState::disconnected, gone());
    });
  };
  peer.link.established(now(), answer->welcome.version, answer->welcome.process);
  drive(to);
}

void SimTransport::send(std::span<Envelope> envelopes) {
  std::vector<NodeId> touched = std::exchange(with_notices_, {});
  for (Envelope& envelope : envelopes) {
    handler_.sends(envelope);
    require(max_message_bytes_ == 0 || wire::size_bytes(envelope) <= max_message_bytes_,
            "size limits: ",
            identity_.node,
            " sends a message above its own limit");
    const auto peer = peers_.find(envelope.to);
    if (peer == peers_.end()) continue;
    touched.push_back(envelope.to);
    send(*peer->second, std::move(envelope));
  }
  for (const NodeId to : touched) {
    pump(to);
    const auto peer = peers_.find(to);
    if (peer == peers_.end()) continue;
    for (PeerReport& report : peer->second->link.take_reports()) {
      process_.post(SimTime(0), [this, report = std::move(report)]() mutable {
        handler_.on_peer(std::move(report));
      });
    }
  }
}

bool SimTransport::carries_groups(NodeId to) const {
  const auto peer = peers_.find(to);
  return peer != peers_.end() && peer->second->link.carries_groups();
}

void SimTransport::queue_notices(NodeId to, Bytes notices) {
  const auto peer = peers_.find(to);
  if (!handler_.sends_notices(to, notices) || peer == peers_.end()) return;
  peer->second->link.send(wire::Notices{identity_.node, to, std::move(notices)});
  with_notices_.push_back(to);
}

std::size_t SimTransport::queued_bytes(NodeId to) const {
  const auto peer = peers_.find(to);
  return peer == peers_.end() ? 0 : peer->second->link.queued_bytes(MessageClass::bulk);
}

void SimTransport::report_when_drained(NodeId to) {
  const auto peer = peers_.find(to);
  if (peer == peers_.end()) return;
  peer->second->reports_drained = true;
  maybe_report_drained(*peer->second);
}

void SimTransport::maybe_report_drained(Peer& peer) {
  if (!peer.reports_drained || peer.link.queued_messages(MessageClass::bulk) > 0) return;
  peer.reports_drained = false;
  process_.post(SimTime(0), [this, to = peer.link.address().node] { groups_->on_drained(to); });
}

bool SimTransport::announce_too_much(NodeId to, std::uint32_t choice) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || found->second->stream == nullptr) return false;
  Peer& peer = *found->second;
  wire::WriteBatch ping;
  peer.writer->write_ping(ping);
  const std::vector<std::byte> bytes = bytes_of(ping);
  auto header = wire::decode_frame_header(bytes, peer.seed, kMaxMessageBytes);
  require(header.has_value(), "frames: the header of a ping cannot be decoded");
  constexpr std::array kAnnounced = {std::uint32_t{kMaxMessageBytes} + 1, ~std::uint32_t{0}};
  header->kind = choice / 2 % 2 == 0 ? wire::FrameKind::bulk : wire::FrameKind::control;
  header->body_bytes = wire::kMaxFrameBodyBytes;
  header->head_bytes = 100;
  header->message_bytes = kAnnounced.at(choice % kAnnounced.size());
  const wire::FrameHeaderBytes lie = encode(*header, peer.seed);
  network_.send(peer.stream, {lie.begin(), lie.end()}, SimOrigin::liar);
  return true;
}

void SimTransport::send(Peer& peer, Envelope envelope) {
  const MessageClass kind = message_class(envelope.message);
  const std::size_t limit =
      kind == MessageClass::bulk ? link_options_.max_bulk_bytes : link_options_.max_control_bytes;
  // Also after a connection broke with whatever was queued for it.
  require(peer.link.queued_messages(kind) > 0 || peer.link.queued_bytes(kind) == 0,
          "limit accounting: no message is queued for ",
          peer.link.address().node,
          ", but the queue reports ",
          peer.link.queued_bytes(kind),
          " bytes");
  peer.link.send(std::move(envelope));
  // One message always fits.
  require(peer.link.queued_bytes(kind) <= limit || peer.link.queued_messages(kind) == 1,
          "bounded memory: ",
          peer.link.queued_bytes(kind),
          " bytes are queued for ",
          peer.link.address().node);
}

Result<void> SimTransport::send_exchange(wire::Exchange exchange) {
  const auto peer = peers_.find(exchange.to);
  if (peer == peers_.end() || peer->second->stream == nullptr) return Errc::peer_unreachable;
  peer->second->exchanges.push_back(std::move(exchange));
  pump(peer->first);
  return {};
}

void SimTransport::pump(NodeId to) {
  const auto found = peers_.find(to);
  if (found == peers_.end() || found->second->stream == nullptr) return;
  Peer& peer = *found->second;
  settle(peer);
  wire::WriteBatch batch;
  // TCP keeps little more in flight than a slow path carries.
  const bool is_slow = network_.is_slow(identity_.node, to);
  while (peer.stream->in_flight < std::min(window_bytes_, is_slow ? kChunkBytes : window_bytes_)) {
    batch.clear();
    transport::gather(batch, *peer.writer, peer);
    maybe_report_drained(peer);
    if (batch.empty()) return peer.link.drained();
    network_.send(peer.stream, bytes_of(batch));
    peer.last_progress = process_.now();
  }
  marks_.hit("connection: as much is on its way as may be");
  if (!peer.stream->awaits_taken) network_.await_taken(peer.stream);
}

void SimTransport::settle(Peer& peer) {
  network_.settle(*peer.stream);
  peer.last_progress = std::max(peer.last_progress, peer.stream->last_taken);
}

void SimTransport::fail(NodeId to, PeerState why, const Error& error, PeerReport::By by) {
  Peer& peer = *peers_.at(to);
  hang_up(peer);
  peer.link.failed(why, error, now(), by);
  drive(to);
}

void SimTransport::hang_up(Peer& peer) {
  peer.attempt = 0;
  peer.reports_drained = false;
  peer.exchanges.clear();
  peer.writer.reset();
  if (const SimStreamPtr stream = std::exchange(peer.stream, nullptr))
    network_.leave_sender(stream, SimNetwork::Farewell::close);
}

// --- being called

Result<SimTransport::Welcomed> SimTransport::welcome(const transport::Hello& hello) {
  if (auto met = encounters_.admit(hello, identity_, handler_.membership()); !met)
    return std::move(met).error();
  const auto version = transport::check(hello, identity_, versions());
  if (!version) return version.error();
  if (auto admitted = handler_.admit(hello.introduction(*version)); !admitted)
    return std::move(admitted).error();
  if (const auto known = peers_.find(hello.from); known != peers_.end()) {
    if (auto alone = known->second->link.admit_process(hello.process, now()); !alone) {
      drive(hello.from);
      return std::move(alone).error();
    }
  }
  const transport::Welcome answer{identity_.cluster,
                                  identity_.node,
                                  identity_.store,
                                  *version,
                                  random_.next(),
                                  0,
                                  process_number_};
  drop_caller(hello.from);  // nothing sent there may come after what is sent here
  Caller caller{network_.open(hello.from, identity_.node),
                hello.store,
                wire::FrameParser(transport::seed_of(hello, answer), kMaxMessageBytes),
                process_.now()};
  caller.stream->on_bytes = [this, from = hello.from, weak = std::weak_ptr(caller.stream)](
                                std::vector<std::byte> bytes, SimOrigin origin) {
    process_.run([this, from, weak, origin, bytes = std::move(bytes)]() mutable {
      const auto still = callers_.find(from);
      if (still != callers_.end() && still->second.stream == weak.lock())
        arrived(from, std::move(bytes), origin);
    });
  };
  caller.stream->on_sender_gone = [this, from = hello.from, weak = std::weak_ptr(caller.stream)] {
    process_.run([this, from, weak] {
      const auto still = callers_.find(from);
      if (still != callers_.end() && still->second.stream == weak.lock()) drop_caller(from);
    });
  };
  if (calls_back_) caller.callback = {hello.peer_urls, true};
  Welcomed welcomed{answer, caller.stream};
  callers_.insert_or_assign(hello.from, std::move(caller));
  const auto peer = peers_.find(hello.from);
  if (peer == peers_.end() || peer->second->link.is_removed()) let_go(hello.from);
  if (peer != peers_.end()) {
    peer->second->link.nudge(now(), callers_.at(hello.from).callback);
    drive(hello.from);
  }
  return welcomed;
}

/// It would believe to be connected with a node that cannot answer.
void SimTransport::let_go(NodeId from) {
  const auto caller = callers_.find(from);
  if (caller == callers_.end()) return;
  caller->second.leaves_at = process_.now() + link_options_.linger;
}

void SimTransport::arrived(NodeId from, std::vector<std::byte> bytes, SimOrigin origin) {
  if (origin == SimOrigin::sender) network_.taken(callers_.at(from).stream, bytes.size());
  const Result<void> outcome = receive(from, std::move(bytes));
  if (outcome && origin == SimOrigin::sender) return;
  require(!outcome,
          "frames: node ",
          identity_.node,
          origin == SimOrigin::liar ? " waits for a message over the limit, from "
                                    : " accepts a corrupted, repeated or stale frame from ",
          from);
  require(origin != SimOrigin::liar || outcome.error() == Errc::message_too_large,
          "frames: node ",
          identity_.node,
          " does not report that a message is over the limit: ",
          outcome.error().message());
  switch (origin) {
    case SimOrigin::sender:
      marks_.hit("connection: corrupted bytes noticed");
      break;
    case SimOrigin::repeated:
      marks_.hit("connection: repeated frame refused");
      break;
    case SimOrigin::earlier:
      marks_.hit("connection: frame of an earlier one refused");
      break;
    case SimOrigin::liar:
      marks_.hit("connection: message over the limit refused");
      break;
  }
  drop_caller(from);
}

Result<void> SimTransport::receive(NodeId from, std::vector<std::byte> bytes) {
  const SimStreamPtr stream = callers_.at(from).stream;
  std::span<const std::byte> left = bytes;
  while (!left.empty()) {
    Caller& caller = callers_.at(from);
    caller.last_received = process_.now();
    for (const auto room : caller.parser.prepare()) {
      const auto part = left.first(std::min(left.size(), room.size()));
      std::copy(part.begin(), part.end(), room.begin());
      caller.parser.commit(part.size());
      left = left.subspan(part.size());
    }
    while (true) {
      auto received = callers_.at(from).parser.next();
      if (!received) return std::move(received).error();
      if (!*received) break;
      if (auto delivered = deliver(from, **received); !delivered) return delivered;
      const auto still = callers_.find(from);
      if (still == callers_.end() || still->second.stream != stream) return {};
    }
  }
  return {};
}

Result<void> SimTransport::deliver(NodeId from, const wire::ReceivedMessage& received) {
  const StoreId store = callers_.at(from).store;
  if (received.is_notices) {
    require(groups_ != nullptr, "old members: ", from, " sends notices to ", identity_.node);
    auto notices = wire::decode_notices(received);
    if (!notices) return std::move(notices).error();
    handler_.hears(from);
    groups_->on_notices(from, store, std::move(notices->body));
    return {};
  }
  if (received.is_exchange) {
    const auto exchange = wire::decode_exchange(received);
    if (!exchange) return exchange.error();
    if (const auto* request = std::get_if<wire::Exchange::Request>(&exchange->content))
      groups_->on_group_request(exchange->group, from, exchange->id, request->body);
    if (const auto* reply = std::get_if<wire::Exchange::Reply>(&exchange->content))
      groups_->on_group_reply(exchange->group, from, exchange->id, reply->outcome);
    return {};
  }
  auto envelope = decoder_.decode(received);
  if (!envelope) return std::move(envelope).error();
  if (max_message_bytes_ > 0 && wire::size_bytes(*envelope) > max_message_bytes_) {
    // After this node has lowered its limit, each group of the sender may try once.
    require(++oversized_[from] <= kMostSimGroups,
            "size limits: ",
            from,
            " keeps sending messages that ",
            identity_.node,
            " cannot receive");
    return Errc::message_too_large;
  }
  if (envelope->from != from || envelope->to != identity_.node) return Errc::member_mismatch;
  require(groups_ != nullptr || !wire::needs_groups(*envelope),
          "old members: ",
          from,
          " sends a message of another group or member to ",
          identity_.node);
  handler_.on_message(*std::move(envelope), store);
  return {};
}

void SimTransport::drop_caller(NodeId from) {
  const auto found = callers_.find(from);
  if (found == callers_.end()) return;
  network_.leave_receiver(found->second.stream, SimNetwork::Farewell::close);
  callers_.erase(found);
}

// --- silence

void SimTransport::tick() {
  // Whoever was stopped himself has not listened: that says nothing about the others.
  const bool is_late = process_.now() - next_tick_ >= kIdleTimeout / 2;
  std::vector<NodeId> silent;
  std::vector<NodeId> leaving;
  for (auto& [id, caller] : callers_) {
    if (is_late) caller.last_received = process_.now();
    if (caller.leaves_at && process_.now() >= *caller.leaves_at) {
      leaving.push_back(id);
    } else if (process_.now() - caller.last_received >= kIdleTimeout) {
      silent.push_back(id);
    }
  }
  marks_.hit_if(!silent.empty(), "connection: silent caller given up");
  marks_.hit_if(!leaving.empty(), "connection: caller that is no peer hung up on");
  for (const auto& ended : {silent, leaving}) {
    for (const NodeId id : ended)
      drop_caller(id);
  }
  std::vector<NodeId> stalled;
  for (auto& [id, peer] : peers_) {
    if (peer->stream == nullptr) continue;
    settle(*peer);
    if (is_late) peer->last_progress = process_.now();
    keep_alive(*peer);
    if (peer->stream->in_flight > 0 && process_.now() - peer->last_progress >= kIdleTimeout)
      stalled.push_back(id);
  }
  marks_.hit_if(!stalled.empty(), "connection: nothing is taken any more");
  for (const NodeId id : stalled)
    fail(id,
         PeerState::disconnected,
         Error(Errc::timed_out, "write timeout: the peer has stopped reading data"));
  if (groups_ == nullptr && !encounters_.heritage().lone_founders.empty()) call_founders();
  next_tick_ = process_.now() + kIdleTimeout / 4;
  process_.post(kIdleTimeout / 4, [this] { tick(); });
}

void SimTransport::keep_alive(Peer& peer) {
  if (peer.stream->in_flight > 0 || process_.now() - peer.last_progress < kIdleTimeout / 8) return;
  wire::WriteBatch batch;
  peer.writer->write_ping(batch);
  network_.send(peer.stream, bytes_of(batch));
  peer.last_progress = process_.now();
}

}  // namespace raftkit::testing
