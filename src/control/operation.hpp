// One request of raftkit-ctl, carried out on a thread that may block.
#pragma once

#include <functional>

#include "raftkit/call_limits.hpp"

#include "control/explain.hpp"
#include "control/protocol.hpp"
#include "control/table.hpp"
#include "control/target.hpp"
#include "runtime/awaited.hpp"

namespace raftkit::control {

/// Owner: its thread.
class Operation {
 public:
  /// Any thread may call it, also after run() has returned. It is empty for a request of another
  /// member.
  using Progress = std::function<void(const std::string&)>;

  Operation(const Target& target, Request request, std::stop_token stop, Progress progress)
      : target_(target),
        request_(std::move(request)),
        stop_(std::move(stop)),
        progress_(std::move(progress)) {}

  [[nodiscard]] Reply run();

 private:
  using Outcome = Result<Reply>;

  // operation.cpp
  [[nodiscard]] Outcome dispatch();
  [[nodiscard]] Result<void> admit(const Verb& verb) const;
  [[nodiscard]] Result<void> look();
  [[nodiscard]] Outcome show();
  [[nodiscard]] Result<void> check_group() const;
  /// Sets node_.
  [[nodiscard]] Result<void> find_replica();
  [[nodiscard]] Outcome done(const Result<void>& outcome,
                             const std::string& message,
                             NodeId id = {}) const;
  [[nodiscard]] static Reply question(const std::string& loss) {
    return {Reply::Kind::question, text_of(loss)};
  }
  void log(LogLevel level, std::string_view event, const std::string& text) const;

  // operation_group.cpp
  [[nodiscard]] Outcome change_group();
  [[nodiscard]] NodeId choose_host() const;
  [[nodiscard]] Outcome forward(NodeId host) const;
  [[nodiscard]] Outcome add_member();
  [[nodiscard]] Outcome change_member();
  [[nodiscard]] Outcome move_leader();
  [[nodiscard]] Outcome move_replica();
  [[nodiscard]] Outcome compare();

  // operation_member.cpp
  [[nodiscard]] Outcome change_self();
  [[nodiscard]] Outcome hold_level();
  [[nodiscard]] Outcome back_up();
  [[nodiscard]] Outcome repair();
  [[nodiscard]] Outcome recover();
  [[nodiscard]] Result<void> check_survivor(const GroupView& lost) const;

  // operation_host.cpp
  [[nodiscard]] Outcome change_host();
  [[nodiscard]] Result<void> order(GroupId id, std::optional<ReplicaOptions> start) const;
  [[nodiscard]] Result<std::vector<Member>> hosts_from(std::size_t first_word) const;
  [[nodiscard]] Outcome change_placement();
  [[nodiscard]] Result<void> await_empty(NodeId host) const;

  /// Calls `start` with a completion token for node_, and waits.
  template <class T = void, class Start>
  [[nodiscard]] Result<T> call(const Start& start) const {
    const runtime::Awaited<T> awaited;
    start(with_limits({.stop = stop_}, awaited));
    auto result = awaited.wait(stop_);
    if (result || !result.error().detail().empty()) return result;
    return explain(result.error().code(), node_.get());
  }
  [[nodiscard]] bool is(std::string_view verb) const { return word(0) == verb; }
  [[nodiscard]] const std::string& word(std::size_t place) const {
    return request_.words.at(place);
  }
  [[nodiscard]] GroupId group() const { return request_.group.value_or(GroupId()); }

  const Target& target_;
  const Request request_;
  const std::stop_token stop_;
  const Progress progress_;
  ClusterView view_;
  std::shared_ptr<Node> node_;
  bool is_logged_ = false;
};

}  // namespace raftkit::control
