// The part of SessionCommands that lets waiting typed commands share one entry.
#include <algorithm>
#include <ranges>

#include "base/envelope.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::runtime {

namespace {

constexpr std::size_t kLargestBundled = std::size_t{16} << 10;
constexpr std::size_t kBundleBytes = std::size_t{256} << 10;
constexpr std::size_t kBundleCommands = 512;
/// So many commands are worth an entry, and need not wait for the answer to an earlier one.
constexpr std::size_t kEnoughCommands = 8;
/// A bundle is repeated for as long as its first command would be, so the others lose this at most.
constexpr std::chrono::seconds kBundleSpan{1};

/// Nothing is applied after these errors, and one command of a bundle may be their only cause.
bool may_concern_one(error_code code) {
  return code == Errc::level_too_low || code == Errc::command_too_large ||
         code == Errc::invalid_argument || code == Errc::permission_denied;
}

}  // namespace

bool SessionCommands::fits_into_bundle(const Bytes& command) {
  base::Items items(command.view());
  const auto first = items.next();
  return command.size() <= kLargestBundled && first && first->number != base::kTickNumber &&
         !items.next() && items.is_whole();
}

bool SessionCommands::is_gathering(Burst burst) const {
  const Request& first = waiting_.front();
  const Request& last = waiting_.back();
  return !open_->are_answered.empty() && first.may_bundle && last.may_bundle &&
         waiting_.size() < (burst == Burst::is_over ? kEnoughCommands : kBundleCommands) &&
         waiting_.size() * last.command.size() < kBundleBytes &&
         last.give_up_at < first.give_up_at + kBundleSpan;
}

/// The callers that one answer has released would otherwise sit out a whole round trip.
void SessionCommands::maybe_send_after_burst() {
  if (waiting_.size() < kEnoughCommands || !waiting_.back().may_bundle ||
      std::exchange(awaits_end_of_burst_, true))
    return;
  boost::asio::post(link_->strand, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->awaits_end_of_burst_ = false;
    self->send_waiting(Burst::is_over);
  });
}

SessionCommands::Request SessionCommands::take_bundle() {
  Request first = take_waiting();
  const auto fits = [this, version = first.version, until = first.give_up_at + kBundleSpan] {
    return !waiting_.empty() && waiting_.front().may_bundle &&
           waiting_.front().version == version && waiting_.front().give_up_at < until;
  };
  // From here on, a timeout or a cancellation leaves the command's outcome unknown.
  const auto begins = [](const Request& each) {
    const detail::CallPtr call = each.done.call();
    return call == nullptr || call->begin();
  };
  if (!first.may_bundle || !fits() || !begins(first)) return first;

  Request bundle{{}, first.version, {}, first.give_up_at};
  std::size_t bytes = first.command.size();
  std::vector<Request> parts;
  parts.reserve(std::min(waiting_.size() + 1, kBundleCommands));
  parts.push_back(std::move(first));
  while (fits() && parts.size() < kBundleCommands && bytes < kBundleBytes) {
    Request next = take_waiting();
    bytes += next.command.size();
    begins(next) ? parts.push_back(std::move(next)) : next.done(Errc::proposal_dropped, {});
  }
  std::vector<base::Item> items;
  items.reserve(parts.size());
  for (const Request& part : parts)
    items.push_back(base::Items(part.command.view()).next().value());
  bundle.command = base::envelope_of(items);
  // Only this object calls it.
  auto settle_all = [this, parts = std::move(parts)](error_code code, ProposeResult all) mutable {
    settle_parts(std::move(parts), code, std::move(all));
  };
  bundle.done = {detail::AtOnce<decltype(settle_all)>{std::move(settle_all)}, link_->executor};
  return bundle;
}

/// A command that is certainly not applied, and may fare better alone, waits again.
void SessionCommands::settle_parts(std::vector<Request> parts, error_code code, ProposeResult all) {
  std::size_t answered = 0;
  for (; answered < parts.size() && (code ? !may_concern_one(code) : !all.result.empty());
       ++answered) {
    const Bytes rest = all.result;
    if (!code && !base::take_answer(all.result)) code = Errc::commit_unknown;
    parts[answered].done(code,
                         {all.index, code ? rest : rest.slice(0, rest.size() - all.result.size())});
  }
  for (Request& part : parts | std::views::drop(answered) | std::views::reverse) {
    if (const detail::CallPtr call = part.done.call()) call->take_back();
    part.may_bundle = false;
    waiting_.push_front(std::move(part));
  }
}

}  // namespace raftkit::runtime
