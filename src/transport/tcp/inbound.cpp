#include "transport/tcp/inbound.hpp"

#include <algorithm>

#include "base/admin_command.hpp"
#include "base/text/text.hpp"
#include "transport/http/peer_pages.hpp"
#include "transport/tcp/callback_urls.hpp"
#include "transport/tcp/tcp_snapshot_connector.hpp"
#include "transport/url.hpp"

namespace raftkit::transport {

namespace {

/// Callers without a valid request are worth a line in the log, but only so often.
constexpr std::chrono::seconds kComplaintInterval{10};

/// More different refused callers than this are not told apart.
constexpr std::size_t kMaxRemembered = 64;

}  // namespace

Inbound::Inbound(TcpContextPtr context,
                 SnapshotTransfers& transfers,
                 OnCalled on_called,
                 AdmitProcess admit_process)
    : context_(std::move(context)),
      transfers_(transfers),
      on_called_(std::move(on_called)),
      admit_process_(std::move(admit_process)),
      listener_(std::make_shared<Listener>(
          context_, [this](Stream stream) { on_accept(std::move(stream)); })) {}

Result<void> Inbound::start() {
  return listener_->start();
}

void Inbound::close() {
  listener_->close();
  for (const auto& request : pending_)
    request->close();
  pending_.clear();
  for (const auto& [peer, stream] : streams_)
    stream->close();
  streams_.clear();
}

std::vector<std::string> Inbound::listen_urls() const {
  return listener_->urls();
}

// A caller that is no peer is hung up on, so that it calls again and says what it knows by now.
// Node 7 has just joined and knew more than node 3 when it called; node 3 let it in until it knew
// as much. Then node 7 leads, and node 3 does not count it among its peers yet: it would hear node
// 7's appends and never answer one.
void Inbound::set_peer(NodeId node, bool is_peer) {
  const auto at = streams_.find(node);
  if (at == streams_.end()) return;
  at->second->leave_at(is_peer ? std::nullopt
                               : std::optional(Clock::now() + context_->options.linger));
}

bool Inbound::hears(NodeId node) const {
  const auto at = streams_.find(node);
  return at != streams_.end() && at->second->has_received();
}

void Inbound::lost(NodeId node) {
  if (PeerMeter* const meter = context_->meter(node)) meter->set_inbound(false);
  if (context_->request_handler != nullptr) context_->request_handler->on_lost(node);
}

void Inbound::on_accept(Stream stream) {
  // The oldest goes: who is serious asks at once, and somebody who opens connections and says
  // nothing must not keep peers out.
  while (pending_.size() >= context_->options.max_pending_connections) {
    pending_.front()->close();
    pending_.pop_front();
  }
  const auto request = std::make_shared<InboundRequest>(context_, std::move(stream));
  const auto at = pending_.insert(pending_.end(), request);
  // The callbacks end with close(), which removal from `pending_` comes with: `at` is valid.
  request->start(
      {[this](const HttpRequest& asked, const Stream& caller) { return decide(asked, caller); },
       [this](const std::string& remote, const Error& error) { on_no_request(remote, error); },
       [this, at] { pending_.erase(at); }});
}

void Inbound::on_no_request(const std::string& remote, const Error& error) {
  const auto now = Clock::now();
  if (now < next_complaint_) {
    ++complaints_withheld_;
    return;
  }
  next_complaint_ = now + kComplaintInterval;
  context_->log->log(LogLevel::warn,
                     "bad_peer_request",
                     "closed a connection that sent no valid request",
                     {{"remote", remote},
                      {"error", error.message()},
                      {"withheld", std::to_string(std::exchange(complaints_withheld_, 0))}});
}

InboundRequest::Reply Inbound::decide(const HttpRequest& request, const Stream& stream) {
  if (is_upgrade(request)) return upgrade(request, stream);
  if (context_->handler == nullptr) return {refusal(Errc::stopped, context_->identity), {}};
  auto membership = context_->handler->membership();
  // A host that joins needs only the cluster ID, which a host without group 0 can tell it, too.
  if (membership == nullptr && context_->group_handler != nullptr)
    membership = std::make_shared<const Membership>();
  return {answer(request,
                 {context_->options.version_json,
                  context_->identity.cluster,
                  std::move(membership),
                  context_->options.client_urls_attribute,
                  context_->group_handler == nullptr ? NodeId() : context_->identity.node,
                  context_->identity.peer_urls,
                  context_->options.greet ? context_->options.greet() : "",
                  context_->encounters.heritage()}),
          {}};
}

InboundRequest::Reply Inbound::upgrade(const HttpRequest& request, const Stream& stream) {
  const auto hello = read_hello(request);
  if (!hello) return {refusal(hello.error(), context_->identity, context_->versions()), {}};
  const auto welcome = admit(*hello, stream);
  if (!welcome) {
    refused(*hello, welcome.error());
    return {refusal(welcome.error(), context_->identity, context_->versions()), {}};
  }
  refused_.erase(hello->from);
  const InboundRequest::Caller caller{hello->from, hello->kind};
  close_pending(caller);
  if (hello->kind == StreamKind::snapshot) {
    const auto seed = seed_of(*hello, *welcome);
    const Sender peer{hello->from, hello->store};
    return {to_response(*welcome),
            [this, peer, seed, version = welcome->version](Stream connection,
                                                           std::vector<std::byte> received) {
              auto detached =
                  detach(std::move(connection), std::move(received), seed, peer.store, version);
              if (detached) transfers_.receive(peer.node, *std::move(detached));
            },
            caller};
  }
  return {to_response(*welcome),
          [this, hello = *hello, welcome = *welcome](Stream connection,
                                                     const std::vector<std::byte>& received) {
            open_stream(std::move(connection), received, hello, welcome);
          },
          caller};
}

/// On several threads, the writes of two welcomes can complete in either order. The older
/// connection must not be taken over last, because it would then replace the newer one.
void Inbound::close_pending(const InboundRequest::Caller& caller) {
  const auto older = std::find_if(pending_.begin(), pending_.end(), [&](const auto& request) {
    return request->welcomed() == caller;
  });
  if (older == pending_.end()) return;
  (*older)->close();
  pending_.erase(older);
  if (caller.second == StreamKind::messages) lost(caller.first);
}

std::optional<std::vector<std::string>> Inbound::known_urls(NodeId node) const {
  // A host's membership is that of group 0 at best, and may be older than its list of hosts.
  const auto host = context_->host_urls.find(node);
  if (host != context_->host_urls.end() && !host->second.empty()) return host->second;
  const auto membership = context_->handler->membership();
  const Member* member = membership == nullptr ? nullptr : membership->find(node);
  return member == nullptr ? std::nullopt : std::optional(member->peer_urls);
}

/// The certificate of one member does not make its owner another one.
Result<void> Inbound::check_certificate(const Stream& stream, NodeId from) const {
  if (!context_->options.checks_certificate_hosts || !stream.has_certificate()) return {};
  const auto urls = known_urls(from);
  if (!urls) return {};
  const bool is_its_own = std::any_of(urls->begin(), urls->end(), [&](const std::string& text) {
    const auto url = parse_url(text);
    return url && stream.is_certified_for(url->host);
  });
  if (is_its_own) return {};
  return Error(
      Errc::member_mismatch,
      "the peer's certificate matches none of the peer URLs of member " + to_string(from) +
          ", which it claims to be: " + config::join(*urls) +
          ". If that member has a new address, update its peer URLs in the membership first" +
          base::admin_command(context_->options.admin_tool,
                              "member update " + to_string(from) + " --peer-urls=URL"));
}

Result<Welcome> Inbound::admit(const Hello& hello, const Stream& stream) {
  if (context_->handler == nullptr) return Errc::stopped;
  const auto membership = context_->handler->membership();
  if (auto met = context_->encounters.admit(hello, context_->identity, membership); !met)
    return std::move(met).error();
  const auto version = check(hello, context_->identity, context_->versions());
  if (!version) return version.error();
  if (auto admitted = context_->admit_program(program_of(hello)); !admitted)
    return std::move(admitted).error();
  Introduction caller = hello.introduction(*version);
  // The node takes the URLs of a caller that knows more for newer records. Those of a member that
  // only announces a move must pass the checks of its PeerLink instead. A host needs the URLs
  // of every host that calls, because it may share a group with it that it does not know of yet.
  if (!caller.is_host && !hello.are_urls_recorded && membership != nullptr &&
      membership->contains(hello.from))
    caller.peer_urls.clear();
  if (auto admitted = context_->handler->admit(caller); !admitted)
    return std::move(admitted).error();
  if (auto owned = check_certificate(stream, hello.from); !owned) return std::move(owned).error();
  if (auto alone = admit_process_(hello); !alone) {
    return Error(
        alone.error().code(),
        alone.error().message() + "; the caller is at " + remote_name(stream.lowest_layer()));
  }
  return Welcome{context_->identity.cluster,
                 context_->identity.node,
                 context_->identity.store,
                 *version,
                 context_->random.next(),
                 context_->options.program_version,
                 context_->process,
                 static_cast<std::uint32_t>(context_->options.idle_timeout.count())};
}

void Inbound::refused(const Hello& hello, const Error& why) {
  if (why == Errc::stopped) return;
  // A member must know whether a process that it refuses is still calling.
  const bool is_due = Clock::now() >= forget_refusals_at_;
  if (is_due) forget_refusals_at_ = Clock::now() + std::chrono::seconds(30);
  if (is_due || refused_.size() >= kMaxRemembered) refused_.clear();
  auto& last = refused_[hello.from];
  if (last == why.code()) return;
  last = why.code();
  report(context_, {hello.from, PeerState::rejected, why});
}

void Inbound::open_stream(Stream connection,
                          std::span<const std::byte> received,
                          const Hello& hello,
                          const Welcome& welcome) {
  boost::system::error_code ec;
  // Only the tunnel knows where its callers are, and which addresses it can reach.
  const auto calls_from = context_->options.tunnel != nullptr
                              ? asio::ip::address_v4::loopback()
                              : plain(connection.lowest_layer().remote_endpoint(ec).address());
  const auto callback = ec ? CallbackUrls{} : callback_urls(hello, calls_from);
  auto& slot = streams_[hello.from];
  // The peer has given up the older connection, even if its end has not arrived yet: nothing that
  // it sent there may come after what it sends here.
  const bool replaces = slot != nullptr;
  if (replaces) {
    slot->close();
    lost(hello.from);
  }
  slot = std::make_shared<InboundStream>(
      context_,
      std::move(connection),
      Sender{hello.from, hello.store},
      seed_of(hello, welcome),
      [this, peer = hello.from](const Error& why) {
        streams_.erase(peer);
        lost(peer);
        // A connection that the peer has closed, or that a removed member loses, is no failure.
        if (!(why == Errc::peer_unreachable) && !(why == Errc::peer_not_found))
          context_->count(peer, PeerCounterMetric::receive_failures);
        context_->log->log(LogLevel::debug,
                           "peer_stream_closed",
                           "the connection from a peer was closed",
                           {{"peer", to_string(peer)}, {"error", why.message()}});
      });
  const auto stream = slot;
  stream->set_program(program_of(hello));
  stream->set_version(welcome.version);
  if (PeerMeter* const meter = context_->meter(hello.from)) meter->set_inbound(true);
  on_called_(hello.from, callback, replaces);
  stream->start(received);
}

}  // namespace raftkit::transport
