#include "placement/watches.hpp"

#include <vector>

#include "base/records.hpp"

namespace raftkit::placement {

namespace {

/// A replica drops a parked request after so many election timeouts, because its caller may be
/// gone. A caller that is still there parks it again, which does not wake the group.
constexpr std::uint64_t kParkedTimeouts = 60;

}  // namespace

// --- the caller's host

void Watches::add(ParkRequest request, const Router::QueryLimits& limits, Router::Answer done) {
  if (site_.is_stopping()) return done(Errc::stopped);
  auto place = site_.watch_budget().take_place(request.question, request.known);
  if (place == nullptr) return done(Errc::overloaded);
  const std::uint64_t id = request.id = site_.draw_number();
  watches_.emplace(id, Watch{std::move(request), limits, std::move(done), std::move(place)});
  query(id);
}

void Watches::query(std::uint64_t id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  const Watch& watch = found->second;
  router_.query(watch.request.group,
                watch.request.question,
                watch.limits,
                site_.back_in_strand<Result<Bytes>>(
                    [this, id](Result<Bytes> answer) { on_answer(id, std::move(answer)); }));
}

/// A replica that is behind gives a hint at once, again and again. The pause keeps that cheap.
void Watches::on_answer(std::uint64_t id, Result<Bytes> answer) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  if (!answer || *answer != found->second.request.known)
    return watches_.extract(found).mapped().done(std::move(answer));
  if (found->second.parked_on == NodeId{0}) return park(id);
  router_.after(0, [this, id] { park(id); });
}

void Watches::park(std::uint64_t id) {
  const auto found = watches_.find(id);
  if (found == watches_.end()) return;
  Watch& watch = found->second;
  watch.parked_on = router_.pick(watch.request.group);
  site_.requests().ask(watch.parked_on,
                       runtime::Topic::watch,
                       base::encode_record(watch.request),
                       (kParkedTimeouts + 4) * site_.timeout_ticks(),
                       [this, id](const Result<Bytes>& reply) { on_hint(id, reply); });
}

void Watches::on_hint(std::uint64_t id, const Result<Bytes>& reply) {
  const auto outcome = base::decode_record<Outcome>(reply);
  if (outcome && outcome->error == Errc{}) return query(id);
  if (outcome && outcome->error == Errc::timed_out) return park(id);
  if (outcome && outcome->error == Errc::overloaded) return on_answer(id, Errc::overloaded);
  router_.after(site_.timeout_ticks() / 2, [this, id] { query(id); });
}

void Watches::tick() {
  review_replicas();
  if (site_.now() % site_.timeout_ticks() != 0) return;
  std::erase_if(parked_, [](const auto& each) { return each.second.expired(); });
  std::vector<std::uint64_t> left;
  for (const auto& [id, watch] : watches_) {
    if (const detail::CallPtr call = watch.done.call(); call != nullptr && call->has_ended())
      left.push_back(id);
  }
  for (const std::uint64_t id : left) {
    site_.requests().ask(watches_.extract(id).mapped().parked_on,
                         runtime::Topic::watch,
                         base::encode_record(ParkRequest{.id = id, .is_cancelled = true}),
                         site_.timeout_ticks(),
                         {});
  }
}

void Watches::close() {
  for (auto& [id, watch] : std::exchange(watches_, {}))
    watch.done(Errc::stopped);
}

// --- the replica's host

/// Owner: the engine's strand.
class Watches::Parked final : public detail::Call {
 public:
  explicit Parked(const Site& site)
      : site_(site), ends_at_(site.now() + kParkedTimeouts * site.timeout_ticks()) {}

  [[nodiscard]] bool begin() override { return true; }
  void take_back() override {}
  [[nodiscard]] bool has_ended() const override { return site_.now() >= ends_at_; }
  void cancel() { ends_at_ = 0; }

 private:
  const Site& site_;
  std::uint64_t ends_at_;
};

void Watches::serve() {
  site_.requests().serve(
      runtime::Topic::watch,
      [this](NodeId from, const Bytes& encoded, runtime::HostRequests::Reply reply) {
        const auto request = base::decode_record<ParkRequest>(encoded);
        request ? take(from, *request, std::move(reply)) : reply(request.error());
      });
}

void Watches::take(NodeId from, const ParkRequest& request, runtime::HostRequests::Reply reply) {
  if (request.is_cancelled) {
    const auto found = parked_.find({from, request.id});
    if (const auto call = found == parked_.end() ? nullptr : found->second.lock()) call->cancel();
    return reply(Bytes());
  }
  const auto group = local_.usable(request.group);
  if (group == nullptr) return reply(Errc::no_leader);
  const auto call = std::make_shared<Parked>(site_);
  parked_[{from, request.id}] = call;
  watched_.insert(request.group);
  // A watch of this host has its place already.
  const auto own = from == site_.id() ? watches_.find(request.id) : watches_.end();
  auto place = own != watches_.end()
                   ? own->second.place
                   : site_.watch_budget().take_place(request.question, request.known);
  auto hint = [reply = std::move(reply)](error_code why) mutable {
    reply(base::encode_record(Outcome{why ? driver::code_of(why) : Errc{}}));
  };
  group->watches().park(request.question, {request.known, call, std::move(hint), std::move(place)});
}

/// Another replica may see the change, so these requests are given back sooner than the replica
/// itself would.
void Watches::review_replicas() {
  std::vector<std::shared_ptr<runtime::Group>> unfit;
  std::erase_if(watched_, [&](GroupId id) {
    const auto group = site_.find(id);
    if (group == nullptr || group->watches().is_empty()) return true;
    if (local_.usable(id) == nullptr) unfit.push_back(group);
    return false;
  });
  for (const auto& group : unfit)
    group->watches().end_all(Errc::no_leader);
}

}  // namespace raftkit::placement
