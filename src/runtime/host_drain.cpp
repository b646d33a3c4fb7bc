// How a host moves the replicas of all its groups away from one host.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "hub/catalog.hpp"
#include "runtime/group_manager.hpp"

namespace raftkit::runtime {

namespace {

std::string describe(error_code failed) {
  if (failed != Errc::already_exists) return failed.message();
  return "each target has a replica of it already, so name another host, or remove the member";
}

/// It answers when its last step has let go of it. Owner: the engine's strand.
class Drain : public std::enable_shared_from_this<Drain> {
 public:
  Drain(std::shared_ptr<Engine> engine,
        const ReplicaOwner* owner,
        NodeId from,
        std::vector<Member> to,
        detail::Completion<Result<void>> done)
      : engine_(std::move(engine)),
        owner_(owner),
        from_(from),
        to_(std::move(to)),
        done_(std::move(done)) {}
  Drain(const Drain&) = delete;
  Drain(Drain&&) = delete;
  Drain& operator=(const Drain&) = delete;
  Drain& operator=(Drain&&) = delete;
  // NOLINTNEXTLINE(bugprone-exception-escape): only bad_alloc, which is fatal
  ~Drain() {
    const Error error = first_error_.value_or(Errc::stopped);
    done_(left_ == 0 ? Result<void>()
                     : Error(error.code(),
                             std::to_string(left_) + " groups may still have a replica on host " +
                                 to_string(from_) + ": " + error.message()));
  }

  void start(std::vector<GroupId> groups) {
    constexpr int moves_at_once = 16;  // Most of them wait for their turn to send a snapshot.
    waiting_ = std::move(groups);
    left_ = waiting_.size();
    for (int move = 0; move < moves_at_once; ++move)
      begin_next();
  }

 private:
  [[nodiscard]] bool is_given_up() const { return done_.call() && done_.call()->has_ended(); }

  /// The read makes sure that the membership is up to date.
  void begin_next() {
    if (waiting_.empty() || engine_->is_finished() || is_given_up()) return;
    const GroupId id = waiting_.back();
    waiting_.pop_back();
    const auto group = engine_->find(id);
    if (group == nullptr) return end(id, Errc::stopped);
    if (group->is_witness() &&
        hub::member_on(*group->replica().driver().membership(), from_) == nullptr)
      return end(id, {});
    group->ask([self = shared_from_this(), &asked = *group](driver::Driver& own) {
      own.read_index([self, &asked](error_code failed, Index) {
        failed ? self->end(asked.id(), failed) : self->move(asked);
      });
    });
  }

  void move(Group& group) {
    if (is_given_up()) return;
    const Membership& members = *group.replica().driver().membership();
    const Member* source = hub::member_on(members, from_);
    const auto done = [self = shared_from_this(), id = group.id()](error_code failed) {
      self->end(id, failed);
    };
    if (source != nullptr && members.is_learner(source->id)) {
      return group.ask([done, learner = source->id](driver::Driver& own) {
        own.membership_requests().remove(
            learner, [done](error_code failed, const driver::Proposed&) { done(failed); });
      });
    }
    // An earlier call may have begun the move.
    auto target = std::ranges::find_if(to_, [&](const Member& host) {
      const Member* there = hub::member_on(members, host.id);
      return there != nullptr && driver::ReplicaMoves::is_successor(members, there->id, from_);
    });
    if (target == to_.end()) {
      if (source == nullptr) return done({});
      target = std::ranges::find_if(to_, [&](const Member& host) {
        const Member* there = hub::member_on(members, host.id);
        return there == nullptr ||
               (members.is_learner(there->id) &&
                !driver::ReplicaMoves::succeeds_another(members, there->id, from_));
      });
    }
    if (target == to_.end()) return done(Errc::already_exists);
    group.move_replica(from_, *target, {done, engine_->executor()}, done_.call());
    std::rotate(target, std::next(target), to_.end());
  }

  /// Any thread.
  void end(GroupId id, error_code failed) {
    engine_->in_strand({shared_from_this(), [this, id, failed] {
                          const std::string group = std::to_string(id.value);
                          if (!failed || has_left(id)) {
                            --left_;
                          } else if (!first_error_) {
                            first_error_.emplace(failed,
                                                 "group " + group + ": " + describe(failed));
                          }
                          engine_->log_sink().log(LogLevel::info,
                                                  "drain_progress",
                                                  "the drain has dealt with a group",
                                                  {{"group", group},
                                                   {"left", std::to_string(left_)},
                                                   {"error", failed ? failed.message() : ""}});
                          begin_next();
                        }});
  }

  /// A replica that moves itself away may stop before it has seen the end of that move.
  [[nodiscard]] bool has_left(GroupId id) const {
    if (from_ != engine_->options().hub.self || engine_->is_finished()) return false;
    if (owner_ != nullptr && owner_->is_removed(id)) return true;
    const auto group = engine_->find(id);
    if (group == nullptr) return !engine_->hub().catalog().member_of(id);
    const driver::Driver& own = group->replica().driver();
    const std::optional<Error>& failure = own.life().failure();
    return (failure && *failure == Errc::removed) ||
           (own.has_been_member() && !own.membership()->contains(own.options().self.id));
  }

  const std::shared_ptr<Engine> engine_;
  const ReplicaOwner* const owner_;  // may be null; valid until the engine has finished
  const NodeId from_;
  std::vector<Member> to_;  // the next one first
  detail::Completion<Result<void>> done_;
  std::vector<GroupId> waiting_;
  std::size_t left_ = 0;
  std::optional<Error> first_error_;
};

}  // namespace

void GroupManager::drain(NodeId from,
                         std::vector<Member> to,
                         detail::Completion<Result<void>> done) {
  in_strand([this, from, to = std::move(to), done = std::move(done)]() mutable {
    if (layer_ != nullptr)
      return done(
          Error(Errc::not_supported, "the cluster would move the replicas back: use retire"));
    std::make_shared<Drain>(
        engine_, owner_ ? &*owner_ : nullptr, from, std::move(to), std::move(done))
        ->start(stored_groups());
  });
}

}  // namespace raftkit::runtime
