#include "transport/peer/peer_driver.hpp"

#include <algorithm>
#include <limits>

namespace raftkit::transport {

namespace {

/// One turn of a host may queue a request and a response for each of its groups, and the next turn
/// may come before they are written. With the default of 1 MiB this makes room for 131,072
/// messages.
constexpr std::size_t kHostControlQueueFactor = 8;

PeerLinkOptions scaled_for(const TransportContext& context, PeerLinkOptions options) {
  if (context.group_handler == nullptr) return options;
  const std::size_t largest = std::numeric_limits<std::size_t>::max() / kHostControlQueueFactor;
  options.max_control_bytes =
      std::min(options.max_control_bytes, largest) * kHostControlQueueFactor;
  return options;
}

}  // namespace

PeerDriver::PeerDriver(ContextPtr context,
                       PeerAddress address,
                       const PeerLinkOptions& options,
                       std::uint64_t seed)
    : context_(std::move(context)),
      link_(std::move(address), scaled_for(*context_, options), seed, Clock::now()),
      timer_(context_->executor) {}

void PeerDriver::flush() {
  push();
  publish();
}

void PeerDriver::report_when_drained() {
  owes_drained_report_ = true;
  maybe_report_drained();
}

std::optional<Envelope> PeerDriver::take_next(MessageClass message_class) {
  auto envelope = link_.next(message_class);
  maybe_report_drained();
  return envelope;
}

void PeerDriver::maybe_report_drained() {
  if (!owes_drained_report_ || link_.queued_messages(MessageClass::bulk) != 0) return;
  owes_drained_report_ = false;
  report_drained(context_, link_.address().node);
}

void PeerDriver::set_address(PeerAddress address) {
  link_.set_address(std::move(address), Clock::now());
  drive();
}

void PeerDriver::remove() {
  link_.remove(Clock::now());
  push();
  drive();
}

void PeerDriver::nudge(const CallbackUrls& callback) {
  link_.nudge(Clock::now(), callback);
  drive();
}

void PeerDriver::close() {
  hang_up();
  timer_.cancel();
  on_closed();
}

void PeerDriver::fail(PeerState why, const Error& error, PeerReport::By by) {
  link_.failed(why, error, Clock::now(), by);
  drive();
}

void PeerDriver::drive() {
  while (true) {
    const PeerLink::Action action = link_.poll(Clock::now());
    if (const auto* dial = std::get_if<PeerLink::Dial>(&action)) {
      call(dial->url);
    } else if (std::holds_alternative<PeerLink::HangUp>(action)) {
      hang_up();
    } else {
      break;
    }
  }
  on_link_changed();
  publish();
  arm();
}

void PeerDriver::publish() {
  if (const std::size_t dropped = link_.take_dropped(); dropped != 0)
    context_->count(link_.address().node, PeerCounterMetric::send_failures, dropped);
  for (auto& news : link_.take_reports())
    report(context_, std::move(news));
  maybe_report_drained();  // a broken connection empties the queue, too
}

void PeerDriver::arm() {
  const auto deadline = link_.deadline();
  if (!deadline) {
    timer_.cancel();
    return;
  }
  timer_.expires_at(*deadline);
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code ec) {
    if (ec) return;
    if (const auto self = weak.lock()) self->drive();
  });
}

}  // namespace raftkit::transport
