#include "server/services.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "maintenance/maintenance_service.hpp"
#include "rpc/auth/auth_service.hpp"
#include "rpc/cluster_service.hpp"
#include "rpc/kv/kv_service.hpp"
#include "rpc/kv/watch_service.hpp"
#include "rpc/leases/lease_service.hpp"
#include "rpc/locks/election_service.hpp"
#include "rpc/locks/lock_service.hpp"
#include "rpc/member_progress.hpp"
#include "rpc/propose.hpp"
#include "server/memory_limits.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

namespace {

constexpr std::chrono::seconds kTick{1};
// How long a client waits for a leader, beside two election timeouts, as with etcd.
constexpr std::chrono::seconds kLeaderWait{5};
// Of a message beside the largest request, as with etcd.
constexpr std::size_t kMessageOverhead = std::size_t{512} << 10;

watch::DispatcherOptions dispatcher_options(const ServiceContext& context) {
  watch::DispatcherOptions options;
  options.complete = [&context](etcdserverpb::ResponseHeader& header) {
    context.complete(header, context.replica.status());
  };
  options.run = [&context](std::function<void()> read) {
    context.readers.async_read_for_server(Readers::Kind::history,
                                          [read = std::move(read)](raftkit::error_code stopped) {
                                            if (!stopped) read();
                                          });
  };
  options.max_message_bytes = context.max_request_bytes + kMessageOverhead;
  options.progress_interval = context.watch_progress_interval;
  options.max_watcher_bytes = context.max_watcher_bytes;
  context.memory.fit(options.held_history_bytes, platform::Share::kUnreadEvents);
  context.memory.fit(options.max_sorted_bytes, platform::Share::kUndivided);
  options.on_refusal = [&context](std::string_view what) {
    context.memory_refusals->add(*context.log, what);
  };
  return options;
}

}  // namespace

Services::Services(boost::asio::io_context& io,
                   ServiceContext context,
                   std::shared_ptr<lease::Lessor> lessor,
                   SnapshotScratch scratch)
    : context_(std::move(context)),
      dispatcher_(context_.state_machine, dispatcher_options(context_)),
      required_leader_(context_),
      quarantine_(context_),
      access_guard_(context_),
      level_raiser_(context_),
      quota_check_(context_),
      hash_responder_(io, context_),
      lessor_(std::move(lessor)),
      checkpointer_(io, context_, lessor_),
      lease_keeper_(
          io,
          context_.replica,
          lessor_,
          {.timeout = kLeaderWait + 2 * context_.election_timeout,
           .election_timeout = context_.election_timeout,
           .remove_checkpoint = std::bind_front(&LeaseCheckpointer::remove, &checkpointer_)}),
      lease_expiry_(io, context_, lessor_),
      snapshots_(context_, std::move(scratch)),
      timer_(io) {
  methods_.set_max_message_bytes(context_.max_request_bytes + kMessageOverhead);
  RequestMemory& requests = *methods_.request_memory();
  fit_into(context_.memory, requests);
  requests.on_refusal = [this] { context_.memory_refusals->add(*context_.log, "a request"); };
  add_kv_methods(methods_, context_);
  add_watch_methods(methods_, context_, dispatcher_);
  lease_expiry_.mind_pauses();
  add_lease_methods(methods_, context_, lease_keeper_);
  add_cluster_methods(methods_, context_);
  add_maintenance_methods(methods_, context_);
  snapshots_.add_to(methods_);
  add_lock_methods(methods_, context_);
  add_election_methods(methods_, context_);
  add_auth_methods(methods_, context_, io.get_executor());
  health_.add_to(methods_, context_);
  required_leader_.guard(methods_);
  quarantine_.guard(methods_);
  access_guard_.guard(methods_);  // Installed last, so it runs first.
  tick();
}

void Services::on_status(const raftkit::NodeStatus& status) {
  context_.state_machine.set_withdrawn(status.health != raftkit::ReplicaHealth::sound);
  context_.leader_absence->set(status.leader.has_value(), LeaderAbsence::Clock::now());
  lease_expiry_.on_status(status);
  if (is_stopped_) return;
  quarantine_.end_lasting_calls();
  checkpointer_.on_status(status);
  if (disk_guard_ && status.log_full) disk_guard_->check();
  // The others try at their next tick, if the leader runs a release that records no level.
  if (status.role == raftkit::Role::leader) level_raiser_.check();
}

void Services::tick() {
  timer_.expires_after(std::min<std::chrono::nanoseconds>(kTick, dispatcher_.tick_interval()));
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (cancelled || is_stopped_) return;
    const auto now = std::chrono::steady_clock::now();
    dispatcher_.tick(now);
    context_.readers.tick(now);
    methods_.request_memory()->large->tick(now);
    tick_kept_views(now);
    required_leader_.tick(now);
    quarantine_.tick();
    health_.tick();
    access_guard_.tick();
    snapshots_.tick(now);
    level_raiser_.check();
    quota_check_.tick();
    if (disk_guard_) disk_guard_->check();
    tick();
  });
}

/// What old views keep on the disk must neither raise the NOSPACE alarm nor fill the disk.
void Services::tick_kept_views(std::chrono::steady_clock::time_point now) {
  if (now < next_views_tick_) return;
  next_views_tick_ = now + kTick / 2;
  const auto lacks_space = [&context = context_] {
    const mvcc::Store::Sizes sizes = context.state_machine.sizes();
    const std::uint64_t quota = context.quota->most_bytes();
    return !context.quota->full_disks().empty() || sizes.in_use_bytes > quota / 8 * 7 ||
           sizes.file_bytes / 2 > quota;
  };
  context_.readers.async_read_for_server(
      Readers::Kind::lookup, [&context = context_, now, lacks_space](raftkit::error_code stopped) {
        if (!stopped) context.state_machine.kept_views().tick(now, lacks_space);
      });
}

void Services::answer(raftkit::NodeId from,
                      const raftkit::Bytes& request,
                      const LeaseKeeper::Reply& reply) {
  MemberRequest asked;
  if (!parse(request.span(), asked)) return reply(raftkit::Errc::not_supported);
  if (context_.state_machine.is_withdrawn() && asked.has_leases())
    return reply(raftkit::Errc::not_leader);
  switch (asked.request_case()) {
    case MemberRequest::kLeases:
      return lease_keeper_.answer(asked.leases(), reply);
    case MemberRequest::kHash:
      return reply(encode(hash_responder_.answer(from, asked.hash())));
    case MemberRequest::kProgress:
      return reply(answer_progress_poll(context_.replica));
    case MemberRequest::kPolicy:
      return answer_policy_question(context_, reply);
    case MemberRequest::kDiskFull:
      if (disk_guard_) disk_guard_->on_notice(from);
      return reply(raftkit::Bytes());
    case MemberRequest::REQUEST_NOT_SET:  // of a later version
      return reply(raftkit::Errc::not_supported);
  }
}

void Services::stop() {
  is_stopped_ = true;
  timer_.cancel();
  checkpointer_.stop();
  lease_expiry_.stop();
  snapshots_.stop();
}

}  // namespace kvstore
