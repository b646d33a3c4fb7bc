// One request of raftkit-ctl, carried out on a thread that may block.
#pragma once

#include <functional>

#include "raftkit/call_limits.hpp"
#include "raftkit/detail/awaited.hpp"

#include "control/explain.hpp"
#include "control/protocol.hpp"
#include "control/show.hpp"
#include "control/stakes.hpp"
#include "control/target.hpp"
#include "control/tool_disk.hpp"

namespace raftkit::control {

/// Owner: its thread.
class Operation {
 public:
  /// Any thread may use it, also after run() has returned. It is empty for another member's
  /// request.
  struct Tool {
    std::function<void(const std::string&)> progress;
    std::shared_ptr<ToolDisk> files;  ///< null if the member opens the files itself
  };

  Operation(const Target& target, Request request, std::stop_token stop, Tool tool)
      : target_(target),
        request_(std::move(request)),
        stop_(std::move(stop)),
        tool_(std::move(tool)) {}

  [[nodiscard]] Reply run();

 private:
  using Outcome = Result<Reply>;

  using Function = Outcome (Operation::*)();

  // operation.cpp
  [[nodiscard]] static Function function_of(const Verb& verb);
  [[nodiscard]] Outcome dispatch();
  [[nodiscard]] Result<void> admit(const Verb& verb) const;
  [[nodiscard]] Result<void> look();
  [[nodiscard]] Outcome show_status();
  [[nodiscard]] Outcome wait();
  [[nodiscard]] Outcome may_stop();
  [[nodiscard]] Outcome list_groups();
  [[nodiscard]] Outcome list_events() { return listing(events_table(view_)); }
  [[nodiscard]] Outcome list_members();
  [[nodiscard]] Reply listing(const Table& table, Reply::Kind kind = Reply::Kind::done) const {
    return {kind, request_.is_json ? table_json(table) : table.text()};
  }
  [[nodiscard]] Result<void> check_group() const;
  /// Sets node_.
  [[nodiscard]] Result<void> find_replica();
  /// `fields` are added to the JSON object.
  [[nodiscard]] Outcome done(const Result<void>& outcome,
                             const std::string& message,
                             const JsonFields& fields = {}) const;
  /// Returns the question, unless the operator has confirmed these very words, or given --yes.
  [[nodiscard]] std::optional<Reply> ask(const std::string& question) const;
  /// Returns false after a stop, or when the member no longer answers.
  [[nodiscard]] bool look_again() {
    return detail::sleep_unless(stop_, std::chrono::milliseconds(250)) && look();
  }
  void log(LogLevel level, std::string_view event, const std::string& text) const;

  // operation_group.cpp
  [[nodiscard]] Outcome at_working_replica(Function function);
  /// Returns the refusal of a change of the voters, or its question.
  [[nodiscard]] std::optional<Outcome> guard_voters() const;
  [[nodiscard]] NodeId choose_host() const;
  [[nodiscard]] Outcome forward(NodeId host) const;
  [[nodiscard]] Outcome add_member();
  [[nodiscard]] Outcome promote();
  [[nodiscard]] Outcome remove();
  [[nodiscard]] Outcome move_leader();
  [[nodiscard]] Outcome move_replica();
  [[nodiscard]] Outcome compare();

  // operation_member.cpp
  [[nodiscard]] Outcome snapshot();
  [[nodiscard]] Outcome hold_level();
  [[nodiscard]] Outcome hold_in_cluster(std::uint32_t level);
  /// Names the level that a hold keeps, which is the present one if that is higher.
  [[nodiscard]] std::string held_at(std::uint32_t held) const;
  [[nodiscard]] Result<void> check_level(std::uint32_t held) const;
  [[nodiscard]] Outcome release_level();
  [[nodiscard]] Outcome back_up();
  [[nodiscard]] Outcome back_up_cluster(const std::string& path);
  [[nodiscard]] Outcome back_up_replica(const std::string& path, bool is_current);
  [[nodiscard]] BackupOptions file_options() const;
  [[nodiscard]] Outcome repair();
  [[nodiscard]] Outcome recover();
  [[nodiscard]] Outcome recover_groups(const std::vector<GroupId>& lost);

  // operation_host.cpp
  [[nodiscard]] Outcome drain();
  [[nodiscard]] Outcome restart();
  [[nodiscard]] Outcome restore();
  [[nodiscard]] Outcome erase();
  [[nodiscard]] Result<void> check_host() const;
  /// Returns the words for this host's replica of the request's group.
  [[nodiscard]] Result<std::string> own_replica() const;
  [[nodiscard]] Result<void> order(GroupId id, std::optional<ReplicaOptions> start) const;
  [[nodiscard]] Result<std::vector<Member>> hosts_from(std::size_t first_word) const;
  [[nodiscard]] Outcome pause();
  [[nodiscard]] Outcome add_group();
  [[nodiscard]] Outcome remove_group();
  [[nodiscard]] Outcome retire();
  [[nodiscard]] Result<void> change_list(const placement::ListChange& wanted) const;
  [[nodiscard]] Result<void> await_empty(NodeId host) const;

  // operation_cordon.cpp
  [[nodiscard]] Outcome cordon();
  [[nodiscard]] Outcome uncordon();
  /// Fetches the newest list first.
  [[nodiscard]] Result<placement::Cordon> named_cordon();
  [[nodiscard]] Result<void> check_target(NodeId host) const;

  /// Calls `start` with a completion token for node_, and waits.
  template <class T = void, class Start>
  [[nodiscard]] Result<T> call(const Start& start) const {
    const detail::Awaited<T> awaited;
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
  const Tool tool_;
  ClusterView view_;
  std::shared_ptr<Node> node_;
  bool is_logged_ = false;
};

}  // namespace raftkit::control
