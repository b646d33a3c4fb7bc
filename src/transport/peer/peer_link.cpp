#include "transport/peer/peer_link.hpp"

#include <algorithm>
#include <utility>

#include "transport/url.hpp"
#include "wire/codec.hpp"

namespace raftkit::transport {

namespace {

bool is_https_url(const std::string& text) {
  const auto url = parse_url(text);
  return url && url->is_encrypted;
}

}  // namespace

PeerLink::PeerLink(PeerAddress address,
                   const PeerLinkOptions& options,
                   std::uint64_t seed,
                   TimePoint now)
    : options_(options),
      random_(seed),
      address_(std::move(address)),
      urls_(address_.peer_urls),
      state_(Waiting{now}) {}

PeerLink::Action PeerLink::poll(TimePoint now) {
  if (std::exchange(hang_up_, false)) return HangUp{};
  if (const auto* waiting = std::get_if<Waiting>(&state_)) {
    if (now < waiting->until || urls_.empty()) return {};
    if (!last_report_) report(PeerState::connecting);
    state_ = Dialing{now + options_.dial_timeout};
    return Dial{url()};
  }
  const auto* dialing = std::get_if<Dialing>(&state_);
  const auto* shaking_hands = std::get_if<ShakingHands>(&state_);
  if ((dialing != nullptr && now >= dialing->deadline) ||
      (shaking_hands != nullptr && now >= shaking_hands->deadline)) {
    failed(PeerState::disconnected,
           Error(Errc::timed_out, url() + ": timed out waiting for a response"),
           now);
    return HangUp{};
  }
  const auto* draining = std::get_if<Draining>(&state_);
  if (draining != nullptr && now >= draining->until) {
    drop_queued();
    state_ = Done{};
    return HangUp{};
  }
  return {};
}

std::optional<TimePoint> PeerLink::deadline() const {
  if (const auto* waiting = std::get_if<Waiting>(&state_)) {
    if (urls_.empty()) return std::nullopt;
    return waiting->until;
  }
  if (const auto* dialing = std::get_if<Dialing>(&state_)) return dialing->deadline;
  if (const auto* shaking = std::get_if<ShakingHands>(&state_)) return shaking->deadline;
  if (const auto* draining = std::get_if<Draining>(&state_)) return draining->until;
  return std::nullopt;
}

std::vector<PeerReport> PeerLink::take_reports() {
  return std::exchange(reports_, {});
}

void PeerLink::opened(TimePoint now) {
  if (std::holds_alternative<Dialing>(state_)) state_ = ShakingHands{now + options_.dial_timeout};
}

void PeerLink::established(TimePoint now, std::uint32_t version, std::uint64_t process) {
  if (!std::holds_alternative<Dialing>(state_) && !std::holds_alternative<ShakingHands>(state_))
    return;
  state_ = Established{now};
  version_ = version;
  process_ = process;
  is_checking_ = false;
  calls_back_.reset();
  report(PeerState::connected);
}

void PeerLink::failed(PeerState why, Error error, TimePoint now, PeerReport::By by) {
  if (is_done() || std::holds_alternative<Waiting>(state_)) return;
  drop_queued();
  if (is_removed()) {
    state_ = Done{};
    return;
  }
  const auto* established = std::get_if<Established>(&state_);
  const bool was_stable =
      established != nullptr && now - established->since >= options_.stable_after;
  if (established == nullptr) {
    url_ = (url_ + 1) % urls_.size();
    is_checking_ = false;
    if (calls_back_) ++*calls_back_;
  } else if (!is_at_its_address()) {
    url_ = 0;  // perhaps it has come back, or its address has been corrected
  }
  report(why, std::move(error), by);
  wait_before_next_attempt(was_stable, now);
}

void PeerLink::nudge(TimePoint now, const CallbackUrls& callback) {
  if (is_removed()) return;
  if (!is_established()) calls_back_ = 0;
  callback_ = callback;
  update_urls(now);
  auto* waiting = std::get_if<Waiting>(&state_);
  if (waiting == nullptr) return;
  waiting->until = std::min(waiting->until, now);
  // Attempts that failed while the peer was down say nothing about its address.
  if (!urls_.empty() && !is_at_its_address()) {
    url_ = 0;
    failures_ -= failures_ % urls_.size();
  }
}

void PeerLink::peer_reconnected(TimePoint now) {
  // A young connection stays, or two nodes could keep replacing each other's.
  const auto* established = std::get_if<Established>(&state_);
  if (established == nullptr || now - established->since < options_.stable_after) return;
  failed(
      PeerState::disconnected, Error(Errc::peer_unreachable, "the peer has connected anew"), now);
  hang_up_ = true;
}

/// A process never returns. So if A answers a call that began after B had called, and B calls
/// again, then both have run at the same time.
Result<void> PeerLink::admit_process(std::uint64_t process, TimePoint now) {
  constexpr std::size_t most_callers = 8;
  const std::string member = "member " + to_string(address_.node);
  const Error try_again(Errc::overloaded,
                        "checking whether another process still runs as " + member);
  if (process == process_) return {};
  if (is_checking_) return try_again;
  if (!std::holds_alternative<Established>(state_) || !is_at_its_address()) return {};
  if (std::ranges::contains(earlier_callers_, process)) {
    return Error(
        Errc::duplicate_member,
        "two processes run as " + member + ", and the one at " + url() + " keeps its place");
  }
  if (earlier_callers_.size() == most_callers) earlier_callers_.erase(earlier_callers_.begin());
  earlier_callers_.push_back(process);
  failed(PeerState::disconnected,
         Error(Errc::peer_unreachable, "another process calls as this peer"),
         now);
  state_ = Waiting{now};
  hang_up_ = is_checking_ = true;
  return try_again;
}

void PeerLink::address_failed() {
  if (!std::holds_alternative<Established>(state_) || is_at_its_address()) return;
  if (!callback_.is_move) return;
  PeerReport moved{address_.node, PeerState::connected};
  moved.moved_to = url();
  moved.moved_urls = callback_urls();
  reports_.push_back(std::move(moved));
}

void PeerLink::drained() {
  if (!std::holds_alternative<Draining>(state_) || queued_bytes() != 0) return;
  state_ = Done{};
  hang_up_ = true;
}

void PeerLink::refused_message(Error error) {
  report_dropping(std::move(error));
}

void PeerLink::set_address(PeerAddress address, TimePoint now) {
  if (is_done()) return;
  const bool was_removed = is_removed();
  if (was_removed) {
    // The node has been told nothing since the removal: it hears anew that this is connected.
    state_ = Established{now};
    last_report_.reset();
    report(PeerState::connected);
  }
  if (address.peer_urls == address_.peer_urls) return;
  address_ = std::move(address);
  callback_.is_move = false;  // the new address is more recent than the peer's announcement
  update_urls(now);
}

std::vector<std::string> PeerLink::callback_urls() const {
  std::vector<std::string> urls = callback_.given;
  if (std::any_of(address_.peer_urls.begin(), address_.peer_urls.end(), is_https_url))
    std::erase_if(urls, [](const std::string& url) { return !is_https_url(url); });
  return urls;
}

void PeerLink::update_urls(TimePoint now) {
  const std::string current = urls_.empty() ? std::string() : url();
  const auto before = std::exchange(urls_, address_.peer_urls);
  for (const std::string& url : callback_urls()) {
    if (!std::ranges::contains(urls_, url)) urls_.push_back(url);
  }
  if (urls_ == before) return;
  const bool waiting = std::holds_alternative<Waiting>(state_);
  const auto at = std::find(urls_.begin(), urls_.end(), current);
  const bool still_valid = at != urls_.end();
  url_ = still_valid ? static_cast<std::size_t>(at - urls_.begin()) : 0;
  failures_ = 0;
  if (waiting) {
    state_ = Waiting{now};
  } else if (!still_valid) {
    drop_queued();
    if (is_established())
      report(PeerState::disconnected, Error(Errc::peer_unreachable, "the peer's address changed"));
    state_ = Waiting{now};
    hang_up_ = true;
  }
}

void PeerLink::remove(TimePoint now) {
  if (is_removed()) return;
  const bool something_to_close = !std::holds_alternative<Waiting>(state_);
  if (std::holds_alternative<Established>(state_)) {
    state_ = Draining{now + options_.linger};
  } else {
    state_ = Done{};
    hang_up_ = something_to_close;
  }
  reports_.clear();
}

void PeerLink::send(Envelope envelope) {
  if (!std::holds_alternative<Established>(state_) ||
      (!carries_groups() && wire::needs_groups(envelope))) {
    ++dropped_;
    return;
  }
  const MessageClass kind = message_class(envelope.message);
  const std::size_t size = wire::size_bytes(envelope);
  if (reserve(kind, size)) queue(kind).messages.emplace_back(std::move(envelope), size);
}

void PeerLink::send(wire::Notices notices) {
  if (!std::holds_alternative<Established>(state_) || !carries_groups()) {
    ++dropped_;
    return;
  }
  const std::size_t size = wire::size_bytes(notices);
  if (reserve(MessageClass::control, size))
    queue(MessageClass::control).messages.emplace_back(std::move(notices), size);
}

bool PeerLink::reserve(MessageClass kind, std::size_t size) {
  const std::size_t limit =
      kind == MessageClass::control ? options_.max_control_bytes : options_.max_bulk_bytes;
  Queue& target = queue(kind);
  if (target.messages.empty() || target.bytes + size <= limit) {
    target.bytes += size;
    return true;
  }
  if (dropping_) {
    ++dropped_;  // A host may drop thousands in one call, and only the first is reported.
  } else {
    report_dropping(Error(Errc::overloaded,
                          std::to_string(target.bytes) + " bytes are already queued for " + url()));
  }
  return false;
}

template <class Kind>
std::optional<Kind> PeerLink::take(MessageClass message_class) {
  Queue& source = queue(message_class);
  Kind* const first =
      source.messages.empty() ? nullptr : std::get_if<Kind>(&source.messages.front().message);
  std::optional<Kind> taken;  // Every path returns it, so that it is not moved again.
  if (first == nullptr) return taken;
  taken.emplace(std::move(*first));
  source.bytes -= source.messages.front().bytes;
  source.messages.pop_front();
  const bool half_empty = queue(MessageClass::bulk).bytes <= options_.max_bulk_bytes / 2 &&
                          queue(MessageClass::control).bytes <= options_.max_control_bytes / 2;
  if (half_empty) dropping_ = false;
  return taken;
}

std::optional<Envelope> PeerLink::next(MessageClass message_class) {
  return take<Envelope>(message_class);
}

std::optional<wire::Notices> PeerLink::next_notices() {
  return take<wire::Notices>(MessageClass::control);
}

bool PeerLink::is_at_its_address() const {
  return std::ranges::contains(address_.peer_urls, url());
}

void PeerLink::drop_queued() {
  dropped_ += queued_messages(MessageClass::control) + queued_messages(MessageClass::bulk);
  queues_ = {};
  dropping_ = false;
}

void PeerLink::wait_before_next_attempt(bool was_stable, TimePoint now) {
  failures_ = was_stable ? 0 : failures_ + 1;
  // All URLs are tried before waiting longer; the first attempt after a good connection is made at
  // once, because it tells whether the peer is dead or only the connection is.
  const std::size_t rounds = failures_ / urls_.size();
  const bool mid_round = failures_ % urls_.size() != 0;
  if (rounds == 0 || mid_round) {
    state_ = Waiting{now + (failures_ == 0 ? Milliseconds{0} : Milliseconds{1})};
    return;
  }
  const auto doublings = std::min<std::size_t>(rounds - 1, 20);
  const auto delay = std::min(options_.backoff_max, options_.backoff_min * (1 << doublings));
  state_ = Waiting{now + jittered(delay)};
}

Milliseconds PeerLink::jittered(Milliseconds delay) {
  const auto half = static_cast<std::uint64_t>(delay.count()) / 2;
  const auto extra = random_.next() % (half + 1);
  return Milliseconds{delay.count() - static_cast<Milliseconds::rep>(extra)};
}

void PeerLink::report(PeerState state, Error error, PeerReport::By by) {
  const std::tuple news(state, error.code(), by);
  if (last_report_ == news) return;
  last_report_ = news;
  reports_.push_back({address_.node, state, std::move(error), by});
}

void PeerLink::report_dropping(Error error) {
  ++dropped_;
  if (std::exchange(dropping_, true)) return;
  reports_.push_back({address_.node, PeerState::dropping, std::move(error)});
}

}  // namespace raftkit::transport
