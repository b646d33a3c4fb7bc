// The way of a Service's commands and queries to their group.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>

#include "runtime/engine.hpp"
#include "runtime/memory_shares.hpp"
#include "runtime/session_commands.hpp"

namespace raftkit::runtime {

/// Checks the size of each call, bounds the memory of those that wait, and keeps a session for each
/// group. It takes the calls to this host's replicas, and placement::Router takes them anywhere.
/// Owner: the engine's strand, except for the public methods, which any thread may call.
class Calls : public base::Interface {
 public:
  /// With an error, the result is empty, or gives the cause in words.
  using Done = SessionRoute::Done;
  using Answer = detail::Completion<Result<Bytes>>;

  /// It must outlive the work on the engine's strand.
  Calls(Engine& engine, std::size_t max_held_bytes)
      : engine_(engine), memory_(std::make_shared<MemoryShares>(max_held_bytes)) {}

  void propose(GroupId group,
               Bytes command,
               const SessionClientOptions& options,
               Done done,
               Bundling bundling = Bundling::never);
  /// Takes a request of a session that a client in another process keeps.
  void forward(GroupId group,
               SessionRequest request,
               std::chrono::milliseconds retry_for,
               Done done);
  void query(GroupId group, Bytes question, std::chrono::milliseconds retry_for, Answer done);
  [[nodiscard]] bool has_calls() const { return memory_->is_used(); }
  /// Returns whether a call may go to other hosts. Otherwise only a session repeats it.
  [[nodiscard]] virtual bool is_routed() const { return false; }

 protected:
  using Opened = base::UniqueFunction<void(error_code)>;

  // Any thread calls these four.
  /// Returns `bytes`, which count against the bound for as long as they exist. Errors: overloaded.
  [[nodiscard]] Result<Bytes> count(GroupId group, const Bytes& bytes);
  virtual void in_strand(Engine::Work work) { engine_.in_strand({nullptr, std::move(work)}); }
  /// Checks a request for a group that has no replica here.
  [[nodiscard]] virtual Result<void> check_elsewhere(GroupId group,
                                                     const SessionRequest& request) const;
  virtual void send_query(GroupId group,
                          Bytes question,
                          std::chrono::milliseconds retry_for,
                          Answer done);

  /// Returns whether the group takes calls, so that open() is needless.
  [[nodiscard]] virtual bool is_open(GroupId group) const;
  /// Tells `then` whether the group takes calls after all.
  virtual void open(GroupId group,
                    const detail::CallPtr& call,
                    std::chrono::milliseconds retry_for,
                    Opened then);
  /// The group must be open.
  [[nodiscard]] virtual std::shared_ptr<SessionRoute> route_to(GroupId group);
  [[nodiscard]] std::shared_ptr<SessionLink> link_to(GroupId group);

  /// Calls `start` with `done` on the strand, as soon as the group takes calls.
  template <class Completion, class Start>
  void when_open(GroupId group, std::chrono::milliseconds retry_for, Completion done, Start start) {
    in_strand([this, group, retry_for, done = std::move(done), start = std::move(start)]() mutable {
      if (is_open(group)) return start(std::move(done));
      const detail::CallPtr call = done.call();
      open(group,
           call,
           retry_for,
           [done = std::move(done), start = std::move(start)](error_code failed) mutable {
             failed ? fail(done, Error(failed)) : start(std::move(done));
           });
    });
  }

 private:
  static void fail(Done& done, const Error& why) {
    done(why.code(), {{}, Bytes::copy_of(why.detail())});
  }
  static void fail(Answer& done, const Error& why) { done(why); }

  /// Returns the version of the request, if a replica here can tell. `own` may be null.
  [[nodiscard]] Result<std::optional<std::uint32_t>> check(GroupId group,
                                                           const Group* own,
                                                           const SessionRequest& request) const;
  [[nodiscard]] SessionCommands& session_of(GroupId group, const SessionClientOptions& options);

  Engine& engine_;
  std::shared_ptr<MemoryShares> memory_;
  std::map<GroupId, std::shared_ptr<SessionCommands>> sessions_;
  std::size_t prune_at_ = 0;  // the number of sessions at which the unused ones are dropped
};

}  // namespace raftkit::runtime
