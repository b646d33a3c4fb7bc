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

void Watches::add(runtime::WatchCall call, std::chrono::milliseconds retry_for) {
  if (local_host_.is_stopping()) return call.done(Errc::stopped);
  retry_for_ = retry_for;
  callers_.add(std::move(call), local_host_.watch_budget());
}

void Watches::query(const WatchPtr& watch, const detail::CallPtr& call) {
  router_.query_for(
      {watch->group, watch->question, retry_for_, call},
      local_host_.back_in_strand<Result<Bytes>>(
          [this, watch](const Result<Bytes>& answer) { callers_.on_answer(watch, answer); }));
}

/// A replica that is behind gives a hint at once, again and again. The pause keeps that cheap.
void Watches::park(const WatchPtr& watch) {
  if (watch->request != 0) return router_.after(0, [this, watch] { send(watch); });
  watch->request = local_host_.draw_number() | 1U;
  send(watch);
}

void Watches::send(const WatchPtr& watch) {
  if (watch->has_ended()) return;
  watch->parked_on = router_.pick(watch->group);
  own_place_ = watch->place;
  local_host_.requests().ask(
      watch->parked_on,
      runtime::Topic::watch,
      base::encode_record(ParkRequest{watch->request, watch->group, watch->question, watch->known}),
      (kParkedTimeouts + 4) * local_host_.timeout_ticks(),
      [this, watch](const Result<Bytes>& reply) { on_hint(watch, reply); });
  own_place_.reset();
}

void Watches::on_hint(const WatchPtr& watch, const Result<Bytes>& reply) {
  const auto outcome = base::decode_record<Outcome>(reply);
  if (outcome && outcome->error == Errc{}) return callers_.on_hint(watch);
  if (outcome && outcome->error == Errc::timed_out) return send(watch);
  if (outcome && outcome->error == Errc::overloaded) return callers_.end(watch, Errc::overloaded);
  watch->parked_on = {};
  router_.after(local_host_.timeout_ticks() / 2, [this, watch] { callers_.on_hint(watch); });
}

void Watches::withdraw(const Watch& watch) {
  local_host_.requests().ask(
      watch.parked_on,
      runtime::Topic::watch,
      base::encode_record(ParkRequest{.id = watch.request, .is_cancelled = true}),
      local_host_.timeout_ticks(),
      {});
}

void Watches::tick() {
  review_replicas();
  if (local_host_.now() % local_host_.timeout_ticks() != 0) return;
  std::erase_if(parked_, [](const auto& each) { return each.second.expired(); });
  callers_.review();
}

// --- the replica's host

/// Owner: the engine's strand.
class Watches::Parked final : public detail::Call {
 public:
  explicit Parked(const LocalHost& local_host)
      : local_host_(local_host),
        ends_at_(local_host.now() + kParkedTimeouts * local_host.timeout_ticks()) {}

  [[nodiscard]] bool begin() override { return true; }
  void take_back() override {}
  [[nodiscard]] bool has_ended() const override { return local_host_.now() >= ends_at_; }
  void cancel() { ends_at_ = 0; }

 private:
  const LocalHost& local_host_;
  std::uint64_t ends_at_;
};

void Watches::serve() {
  local_host_.requests().serve(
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
  const auto call = std::make_shared<Parked>(local_host_);
  parked_[{from, request.id}] = call;
  watched_.insert(request.group);
  // A watch of this host has its place already.
  auto place = from == local_host_.id()
                   ? own_place_
                   : local_host_.watch_budget().take_place(
                         request.group, request.question.size() + request.known.size());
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
    const auto group = local_host_.find(id);
    if (group == nullptr || group->watches().is_empty()) return true;
    if (local_.usable(id) == nullptr) unfit.push_back(group);
    return false;
  });
  for (const auto& group : unfit)
    group->watches().end_all(Errc::no_leader);
}

}  // namespace raftkit::placement
