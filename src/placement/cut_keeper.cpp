#include "placement/cut_keeper.hpp"

#include "base/records.hpp"

namespace raftkit::placement {

namespace {

/// Tells `done` whether the replica has led ever since the cut, and has applied it.
void confirm_cut(driver::Driver& own, EntryId last, const std::function<void(bool)>& done) {
  own.read_index([&own, last, done](error_code failed, Index) {
    if (failed || own.term() != last.term) return done(false);
    own.wait_applied(last.index,
                     own.options().request_timeout_ticks,
                     [done](error_code late, Index) { done(!late); });
  });
}

}  // namespace

void CutKeeper::serve() {
  local_host_.requests().serve(runtime::Topic::cut,
                               [this](NodeId, const Bytes& bytes, Reply reply) {
                                 using Step = CutRequest::Step;
                                 const auto request = base::decode_record<CutRequest>(bytes);
                                 if (!request || local_host_.is_stopping())
                                   return reply(request ? Errc::stopped : Errc::malformed);
                                 if (request->step == Step::hold) return reply(hold(request->id));
                                 const auto found = kept_.find(request->id);
                                 if (found == kept_.end()) return reply(Errc::timed_out);
                                 if (request->step == Step::confirm)
                                   return confirm(found->second, request->groups, std::move(reply));
                                 if (request->step == Step::renew) renew(found->second);
                                 if (request->step == Step::drop)
                                   release(kept_.extract(found).mapped());
                                 reply(Bytes());
                               });
}

/// It wakes no group, so that the pause does not grow much with their number.
Result<Bytes> CutKeeper::hold(std::uint64_t id) {
  constexpr std::size_t most_cuts = 8;
  if (kept_.size() >= most_cuts) return Errc::overloaded;
  Kept& kept = kept_[id];
  kept.ends_at = local_host_.now() + local_host_.timeout_ticks();
  ClusterCut held;
  for (const GroupId each : local_host_.catalog().groups()) {
    const auto group = each == kHostListGroup ? nullptr : local_.usable(each);
    if (group == nullptr || !group->replica().driver().leads()) continue;
    driver::Driver& own = group->driver();
    const auto& cut = kept.cuts[each] =
        std::make_shared<driver::Cut>(driver::Cut{own.last_entry()});
    own.cuts().add(cut);
    held.parts[each] = {local_host_.id(), streams_.reserve(each, cut), own.term(), history_of(own)};
  }
  return base::encode_record(held);
}

void CutKeeper::release(const Kept& kept) {
  for (const auto& [id, cut] : kept.cuts) {
    const auto group = std::exchange(cut->holds_proposals, false) ? local_host_.find(id) : nullptr;
    if (group != nullptr && !group->replica().driver().is_idle())
      group->ask([](driver::Driver& /*flushed*/) {});
  }
}

void CutKeeper::confirm(Kept& kept, const std::vector<GroupId>& groups, Reply reply) {
  struct Confirmation {
    Reply reply;
    std::size_t left = 1;
    ClusterCut confirmed = {};

    void count_down() {
      if (--left == 0) reply(base::encode_record(confirmed));
    }
  };
  release(kept);
  kept.is_confirmed = true;
  renew(kept);
  const auto all = std::make_shared<Confirmation>(Confirmation{std::move(reply)});
  const auto held = std::exchange(kept.cuts, {});
  for (const GroupId id : groups) {
    const auto group = held.contains(id) ? local_host_.running(id) : nullptr;
    if (group == nullptr) continue;
    ++all->left;
    group->ask([all, id, last = (kept.cuts[id] = held.at(id))->last](driver::Driver& own) {
      confirm_cut(own, last, [all, id](bool holds) {
        if (holds) all->confirmed.parts.try_emplace(id);
        all->count_down();
      });
    });
  }
  all->count_down();
}

void CutKeeper::renew(Kept& kept) const {
  if (kept.is_confirmed)
    kept.ends_at = local_host_.now() + kKeptTimeouts * local_host_.timeout_ticks();
}

void CutKeeper::tick() {
  std::erase_if(kept_, [this](const auto& each) {
    const bool is_over = local_host_.is_stopping() || local_host_.now() >= each.second.ends_at;
    if (is_over) release(each.second);
    return is_over;
  });
}

}  // namespace raftkit::placement
