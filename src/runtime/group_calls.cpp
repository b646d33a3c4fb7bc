// The calls of Node that need more than the driver.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "raftkit/detail/text.hpp"

#include "base/beside_commands.hpp"
#include "base/no_throw.hpp"
#include "runtime/group.hpp"

namespace raftkit::runtime {

namespace {

constexpr std::size_t kMostPendingCaptures = 16;

using CaptureCompletion = detail::Completion<error_code, std::unique_ptr<SnapshotSource>>;

}  // namespace

/// Answers a caller of async_capture() exactly once, with `stopped` if the Node is destroyed before
/// the job has run. Thread-safe.
class PendingCapture {
 public:
  explicit PendingCapture(CaptureCompletion done) : done_(std::move(done)) {}
  PendingCapture(const PendingCapture&) = delete;
  PendingCapture& operator=(const PendingCapture&) = delete;
  PendingCapture(PendingCapture&&) = delete;
  PendingCapture& operator=(PendingCapture&&) = delete;
  ~PendingCapture() { done_(Errc::stopped, nullptr); }

  void answer(Result<std::unique_ptr<SnapshotSource>> source) {
    if (is_answered_.exchange(true)) return;
    if (!source) return done_(source.error().code(), nullptr);
    done_({}, *std::move(source));
  }
  /// Ends the job. Its place is free before the answer, because the caller may ask again at once.
  void finish(Result<std::unique_ptr<SnapshotSource>> source) {
    is_finished_ = true;
    answer(std::move(source));
  }
  [[nodiscard]] bool is_finished() const { return is_finished_; }

 private:
  CaptureCompletion done_;
  std::atomic<bool> is_answered_ = false;
  std::atomic<bool> is_finished_ = false;
};

namespace {

Errc for_callers(const Error& state) {
  if (state == Errc::out_of_space) return Errc::out_of_space;
  return driver::is_damage(state) ? Errc::damaged : Errc::state_machine_failed;
}

/// Another host could not rebuild the application's category, so no host passes it on.
Error as_query_error(const Error& own) {
  const error_code code = own.code();
  if (code.category() == error_category()) return {code, own.message()};
  return {Errc::query_refused,
          format_text("{} ({}:{})", own.message(), code.category().name(), code.value())};
}

}  // namespace

Result<void> check_command_size(const SessionRequest& request, std::size_t limit) {
  const std::size_t bytes = std::visit(
      [](const auto& each) -> std::size_t {
        if constexpr (requires { each.command; }) return each.command.size();
        return 0;
      },
      request);
  if (bytes <= limit) return {};
  return Error(Errc::command_too_large,
               format_text("the command has {} bytes, and max_command_bytes is {}; split the "
                           "command, or raise max_command_bytes on all members",
                           bytes,
                           limit));
}

Result<std::uint32_t> Group::check(const SessionRequest& request) const {
  if (auto fits = check_command_size(request, max_command_bytes_); !fits)
    return std::move(fits).error();
  if (!has_versions()) return 0U;
  return encode_session_request(request, 0).and_then([this](const Bytes& encoded) {
    return version_of(encoded);
  });
}

Result<std::uint32_t> Group::version_of(const Bytes& command) const {
  if (!has_versions()) return 0U;
  return base::no_throw(Errc::invalid_argument,
                        [&] { return Result<std::uint32_t>(versions_.of(command)); });
}

void Group::propose(Bytes command,
                    detail::Completion<error_code, ProposeResult> done,
                    std::optional<Term> only_in) {
  const auto version =
      command.empty() || command.size() > max_command_bytes_ ? 0U : version_of(command);
  if (!version) return done(Errc::invalid_argument, {});
  driver::ProposalTerms terms{only_in, *version, done.call()};
  propose_on(std::move(terms), std::move(command), completing(std::move(done)));
}

void Group::propose_on(driver::ProposalTerms terms, Bytes command, driver::ProposeHandler handler) {
  if (command.empty()) return handler(Errc::invalid_argument, {});
  if (command.size() > max_command_bytes_) return handler(Errc::command_too_large, {});
  ask([command = std::move(command), handler = std::move(handler), terms = std::move(terms)](
          driver::Driver& own) mutable {
    own.propose(std::move(command), std::move(handler), terms);
  });
}

driver::ProposeHandler Group::completing(detail::Completion<error_code, ProposeResult> done) {
  return [done = std::move(done)](error_code code, driver::Proposed proposed) mutable {
    done(code, {proposed.index, std::move(proposed.result)});
  };
}

void Group::request(NodeId to, Bytes request, detail::Completion<error_code, Bytes> done) {
  in_strand([this, to, request = std::move(request), done = std::move(done)]() mutable {
    if (phase_ != Phase::running) return done(Errc::stopped, {});
    requests_.get().ask(to, std::move(request), std::move(done));
    engine_->watch_requests(id_);
  });
}

bool Group::tick_requests() {
  waiting_reads_.tick();
  if (ticks_until_resume_ > 0 && --ticks_until_resume_ == 0 && phase_ == Phase::running)
    apply_.resume();
  const bool has_watches = watches_.tick();
  return requests_.tick() || has_watches || waiting_reads_.count() > 0 || ticks_until_resume_ > 0;
}

// --- the state

void Group::report_damage(Error damage, UntilRepaired meanwhile) {
  ask([damage = std::move(damage), meanwhile](driver::Driver& own) {
    own.repairs().report_damage(damage, meanwhile);
  });
}

void Group::read_state(const std::shared_ptr<StateRead>& read, detail::CallPtr call) {
  ask([this, read, call = std::move(call)](driver::Driver& own) {
    own.read_index(
        [this, read](error_code failed, Index) { failed ? read->end(failed) : queue_read(read); },
        call);
  });
}

/// It lets a sleeping group sleep.
void Group::read_local(const std::shared_ptr<StateRead>& read) {
  if (is_witness_) return read->end(Errc::is_witness);
  in_strand([this, read] {
    const auto state = replica_->driver().state_to_capture();
    state ? queue_read(read) : read->end(state.error().code());
  });
}

std::weak_ptr<StateRead> Group::query(const Bytes& question,
                                      const detail::CallPtr& call,
                                      const std::function<void(Result<Bytes>)>& done) {
  const auto seen = std::make_shared<Result<Bytes>>(Errc::timed_out);
  const auto look = [this, question, call, seen](const ReadPosition&) {
    if (call != nullptr && call->has_ended()) return;
    *seen = base::no_throw(Errc::state_machine_failed,
                           [&] { return state_machine_.answer_query(question); });
    if (*seen) return;
    *seen = as_query_error(seen->error());
    if (seen->error() == Errc::damaged) report_damage(seen->error());
  };
  const auto end = [seen, done](error_code failed) {
    done(failed ? Error(failed) : std::move(*seen));
  };
  const auto read = std::make_shared<StateRead>(look, end, StateRead::Kind::query);
  read_state(read, call);
  return read;
}

void Group::read_in_parallel(const std::shared_ptr<StateRead>& read) {
  const auto job = [this, read, position = ReadPosition{replica_->driver().applied_index(), {}}] {
    const auto pin =
        base::no_throw(Errc::state_machine_failed, [this]() -> Result<std::shared_ptr<const void>> {
          return base::pin_for_parallel_read(state_machine_);
        });
    const auto looked = read->carry_out(pin ? Result<void>() : pin.error(), position);
    if (!looked && looked.error() == Errc::damaged) report_damage(looked.error());
  };
  if (!engine_->query_threads().add(id_, [gate = gate_, job] { gate->pass(job); }))
    read->end(Errc::overloaded);
}

void Group::queue_read(const std::shared_ptr<StateRead>& read) {
  const driver::Driver& own = replica_->driver();
  if (waiting_reads_.count() >= own.options().max_pending_reads) return read->end(Errc::overloaded);
  waiting_reads_.add(read, own.options().request_timeout_ticks);
  engine_->watch_requests(id_);
  if (gate_ != nullptr && read->kind() == StateRead::Kind::query) return read_in_parallel(read);
  ReadPosition position{own.dispatched().last.index, {}};
  // A follower that waits for its turn to wake may have lost its leader.
  if (own.soft_state().leader && replica_->state() != hub::Replica::State::waiting)
    position.lag =
        std::max(status_.latest().leader_commit, position.applied).value - position.applied.value;
  apply_.read(
      [this, read, position](const Result<void>& state, std::optional<Index> paused_at) mutable {
        if (paused_at && position.lag) *position.lag += position.applied.value - paused_at->value;
        position.applied = paused_at.value_or(position.applied);
        const auto looked = read->carry_out(state, position);
        if (!looked && looked.error() == Errc::damaged) report_damage(looked.error());
      });
}

void Group::capture(CaptureCompletion done) {
  if (is_witness_) return done(Errc::is_witness, nullptr);
  ask([this, pending = std::make_shared<PendingCapture>(std::move(done))](driver::Driver&) {
    queue_capture(pending);
  });
}

void Group::capture_at(EntryId last, CaptureCompletion done) {
  if (replica_->driver().dispatched().last != last) return done(Errc::unavailable, nullptr);
  queue_capture(std::make_shared<PendingCapture>(std::move(done)));
}

void Group::queue_capture(const std::shared_ptr<PendingCapture>& pending) {
  const auto meta = replica_->driver().state_to_capture();
  if (!meta) return pending->answer(meta.error());
  std::erase_if(pending_captures_, [](const auto& each) {
    const auto job = each.lock();
    return job == nullptr || job->is_finished();
  });
  if (pending_captures_.size() >= kMostPendingCaptures) return pending->answer(Errc::overloaded);
  pending_captures_.push_back(pending);
  apply_.look([this, pending, at = *meta](const Result<void>& state) {
    pending->finish(state ? capture_now(at) : Error(for_callers(state.error())));
  });
}

void Group::fail_captures() {
  for (const auto& each : pending_captures_) {
    if (const auto pending = each.lock()) pending->answer(Errc::out_of_space);
  }
}

void Group::capture_current(CaptureCompletion done) {
  ask([this, done = std::move(done)](driver::Driver& own) mutable {
    own.read_index([this, done = std::move(done)](error_code failed, Index) mutable {
      failed ? done(failed, nullptr) : capture(std::move(done));
    });
  });
}

Result<std::unique_ptr<SnapshotSource>> Group::capture_now(const SnapshotMeta& meta) {
  auto source = base::no_throw(Errc::state_machine_failed, [&] {
    return base::not_null(
        Errc::state_machine_failed, "StateMachine::capture", state_machine_.capture(meta));
  });
  if (!source && source.error() == Errc::damaged) report_damage(source.error());
  // The caller gets only the error code.
  if (!source) {
    log_.log(LogLevel::warn,
             "capture_failed",
             "the state machine could not capture its state",
             {{"index", to_string(meta.last.index)}, {"error", source.error().message()}});
  }
  return source;
}

// --- the members

void Group::change_membership(const MembershipChange& change,
                              detail::Completion<error_code, MembershipPtr> done) {
  const std::size_t most = std::max(max_command_bytes_, kMaxMembershipBytes);
  if (change.context.size() > max_command_bytes_ || encode(change).size() > most)
    return done(Errc::command_too_large, nullptr);
  ask([this, change, done = std::move(done)](driver::Driver& own) mutable {
    for (const auto& [operation, member, must_be_member] : change.steps) {
      const bool adds =
          operation != MemberOperation::remove && operation != MemberOperation::update;
      if (!adds || member.host == NodeId{0} || own.membership()->contains(member.id)) continue;
      if (const auto placed = check_new_host(member.host); !placed)
        return done(placed.error().code(), nullptr);
    }
    own.membership_requests().request_change(
        change, [&own, done = std::move(done)](error_code code, const auto&) mutable {
          done(code, code ? nullptr : own.membership());
        });
  });
}

Result<void> Group::check_new_host(NodeId host) const {
  const hub::HostedReplica* hosted = replica_->hosted();
  return hosted == nullptr ? Errc::not_supported : hosted->check_new_host(host);
}

void Group::add_member(Member member, detail::Completion<error_code, NodeId> done) {
  // It would never be reached, and count as one that is down once it votes.
  if (member.peer_urls.empty()) return done(make_error_code(Errc::invalid_argument), {});
  // Only group 0 can have members that run on no host.
  if (member.host == NodeId{0} && id_ != GroupId{0}) {
    log_.log(LogLevel::warn,
             "member_needs_host",
             "a peer URL does not identify a host; pass the host's Member to async_add_learner() "
             "or async_add_witness()");
    return done(make_error_code(Errc::invalid_argument), {});
  }
  const NodeId id{engine_->draw_number() | 1U};
  member.id = id;
  const auto operation =
      member.is_witness ? MemberOperation::make_witness : MemberOperation::make_learner;
  change_membership({.steps = {{operation, std::move(member)}}},
                    {[id, done = std::move(done)](error_code failed, const MembershipPtr&) mutable {
                       done(failed, failed ? NodeId{} : id);
                     },
                     executor()});
}

void Group::move_replica(NodeId from,
                         const Member& to,
                         detail::Completion<error_code> done,
                         detail::CallPtr call) {
  if (to.id == NodeId{0} || to.id == from || to.peer_urls.empty())
    return done(Errc::invalid_argument);
  const driver::MoveRequest request{
      from,
      {.id = NodeId{engine_->draw_number()}, .peer_urls = to.peer_urls, .host = to.id},
      call ? std::move(call) : done.call()};
  ask([this, request, done = std::move(done)](driver::Driver& own) mutable {
    const auto placed = check_new_host(request.to.host);
    if (!placed && placed.error() != Errc::already_exists) return done(placed.error().code());
    if (!engine_->can_use(request.to.peer_urls)) return done(Errc::invalid_argument);
    own.moves().add(request, std::move(done));
  });
}

}  // namespace raftkit::runtime
