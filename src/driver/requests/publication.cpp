#include "driver/requests/publication.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/level.hpp"
#include "core/membership_changer.hpp"
#include "driver/driver_calls.hpp"
#include "driver/reports/data_loss.hpp"

namespace raftkit::driver {

namespace {

/// An attribute, because all releases keep those in their snapshots.
constexpr const char* kOriginAttribute = "raftkit_copy_of";

}  // namespace

NodeId origin_of(const Member& member) {
  NodeId origin;
  const auto found = member.attributes.find(kOriginAttribute);
  if (found != member.attributes.end()) {
    const std::string& text = found->second;
    std::from_chars(text.data(), text.data() + text.size(), origin.value, 16);
  }
  return origin;
}

void Publication::set_origin(NodeId origin) {
  self_.attributes.erase(kOriginAttribute);
  if (origin != NodeId{0}) self_.attributes.emplace(kOriginAttribute, to_hex(origin.value));
  check_level();
}

void Publication::hold_level(std::optional<std::uint32_t> level) {
  const std::uint32_t newest = state_.options().newest_version;
  base::set_max_level(self_, std::min(newest, level.value_or(newest)));
  check_level();
}

/// A publication of the previous process, which may have run another release, can commit late.
void Publication::check_level() {
  const Member* known = state_.membership()->find(self_.id);
  if (!is_done() || known == nullptr || known->store != self_.store) return;
  if (base::max_level_of(*known) != base::max_level_of(self_) ||
      known->settings != self_.settings || origin_of(*known) != origin())
    stage_ = Stage::due;
}

/// The level seems too low while the node replays its log, and while founders are starting. A
/// proposal waits for that to end, as it waits for a leader.
void Publication::flush() {
  if (stage_ == Stage::due) publish();
  const Membership& members = *state_.membership();
  proposals_.set_level(members.level);
  if (!proposals_.awaits_level() || !is_done()) return;
  const auto is_starting = [](const Member& each) {
    return !each.is_witness && each.store == StoreId{0};
  };
  if (state_.now() >= done_at_ + state_.options().request_timeout_ticks ||
      std::ranges::none_of(members.members, is_starting))
    proposals_.refuse_above_level(Errc::level_too_low);
}

void Publication::publish() {
  if (!state_.soft_state().leader || state_.refusal()) return;
  // Once it has published itself, a member can no longer be converted.
  if ((self_.is_witness && state_.status().awaits_conversion) || maybe_skip()) return;
  const Entry update{{}, EntryType::member_update, encode(self_)};
  const auto after = core::after_entry(state_.membership(), update);
  if (const auto fits = core::check_growth(*state_.membership(), **after); !fits) {
    return failures_.fail(
        {Errc::invalid_option,
         "this member's name, URLs and attributes are too long: " + fits.error().message()});
  }
  stage_ = Stage::proposed;
  proposals_.add({update.type, update.payload}, [this](error_code code, const Proposed&) {
    stage_ = code ? Stage::due : Stage::done;
    if (!code) on_applied();
  });
}

/// A host that restarts with 10,000 groups would otherwise commit an entry in each of them.
bool Publication::maybe_skip() {
  if (!state_.options().is_hosted || state_.is_new()) return false;
  // Until an entry of this term is dispatched, the membership may lack the last publication.
  if (!state_.has_dispatched_this_term()) return true;
  const Member* known = state_.membership()->find(self_.id);
  if (known == nullptr || known->store != self_.store || known->name != self_.name ||
      known->attributes != self_.attributes || known->settings != self_.settings)
    return false;
  stage_ = Stage::done;
  ports_.own().status_changed();
  return true;
}

void Publication::on_applied() {
  const Member* known = state_.membership()->find(self_.id);
  if (known != nullptr && known->store != self_.store) {
    Error error(Errc::store_mismatch, describe_mismatch(*known, self_.store));
    // Its own log tells a leader the same at each start.
    if (state_.leads()) return failures_.fail(std::move(error));
    return failures_.stop_with_verdict(
        std::move(error),
        {base::Verdict::Reason::other_directory, state_.soft_state().leader.value_or(NodeId{})});
  }
  done_at_ = state_.now();
  check_level();
  ports_.own().status_changed();
}

}  // namespace raftkit::driver
