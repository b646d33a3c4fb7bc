#include "control/operation.hpp"

#include "base/no_throw.hpp"
#include "control/show.hpp"

namespace raftkit::control {

namespace {

std::string reason_to_wait(const ClusterView& view) {
  if (!view.problems.empty()) return view.problems.front();
  if (!view.moves.empty()) return "moves under way: " + std::to_string(view.moves.size());
  for (const auto& [id, group] : view.groups) {
    for (const MemberReport& member : group.newest.members) {
      const ReplicaReport* own = group.report_of(member);
      if (own != nullptr && !own->is_ready) return view.name_of(member.host) + " is catching up";
    }
  }
  return view.waiting.empty() ? "" : view.waiting.front();
}

}  // namespace

Reply Operation::run() {
  const Outcome outcome = base::no_throw(Errc::io_error, [this] { return dispatch(); });
  Reply reply = outcome ? *outcome : Reply{Reply::Kind::failed, text_of(outcome.error().message())};
  if (!outcome && is_logged_ && stop_.stop_requested())
    reply.text =
        "the member or the tool has stopped before the outcome was known: check the status";
  if (is_logged_ && reply.kind == Reply::Kind::failed)
    log(LogLevel::warn, "control_failed", reply.text);
  if (reply.kind == Reply::Kind::question)
    log(LogLevel::info,
        "control_command",
        "the command is not carried out until the operator confirms it");
  return reply;
}

Operation::Outcome Operation::dispatch() {
  const auto verb = verb_of(request_);
  if (!verb) return verb.error();
  is_logged_ = verb->scope != Verb::Scope::view;
  if (is_logged_) log(LogLevel::info, "control_command", "an operator has sent a command");
  auto ready = admit(*verb);
  if (ready) ready = look();
  if (!ready) return std::move(ready).error();
  if (verb->scope == Verb::Scope::view) return show();
  if (verb->scope == Verb::Scope::group) return change_group();
  return verb->scope == Verb::Scope::member ? change_self() : change_placement();
}

Result<void> Operation::admit(const Verb& verb) const {
  if (!progress_ && verb.scope != Verb::Scope::group)
    return Error(Errc::not_supported, "only the member's own socket takes " + word(0));
  if (target_.host == nullptr && group() != GroupId{0})
    return Error(Errc::invalid_argument, "this member has only one group, so leave --group out");
  return target_.options.permit ? target_.options.permit(verb.name) : Result<void>();
}

/// A survey that was cut short would show hosts as missing.
Result<void> Operation::look() {
  auto view = target_.survey(stop_);
  if (stop_.stop_requested()) return Errc::stopped;
  if (!view) return std::move(view).error();
  view_ = *std::move(view);
  return {};
}

Operation::Outcome Operation::show() {
  const auto listing = [this](const Table& table) {
    return Reply{Reply::Kind::done, request_.is_json ? table.json() + "\n" : table.text()};
  };
  if (is("groups")) return listing(groups_table(view_));
  if (is("events")) return listing(events_table(view_));
  if (is("members")) {
    const auto known = check_group();
    return known ? Outcome(listing(members_table(view_, group()))) : known.error();
  }
  while (is("wait")) {
    const std::string reason = reason_to_wait(view_);
    if (reason.empty()) break;
    progress_(reason);
    const auto seen =
        runtime::sleep_unless(stop_, std::chrono::milliseconds(500)) ? look() : Errc::stopped;
    if (!seen) return seen.error();
  }
  return Reply{view_.problems.empty() ? Reply::Kind::done : Reply::Kind::unwell,
               request_.is_json ? status_json(view_) : status_text(view_)};
}

Result<void> Operation::check_group() const {
  if (target_.host != nullptr && !request_.group)
    return Error(Errc::invalid_argument, "name the group with --group");
  if (view_.groups.contains(group())) return {};
  return Error(Errc::not_found, "no host that answers has " + describe({group()}));
}

Result<void> Operation::find_replica() {
  if (auto known = check_group(); !known) return known;
  if (const auto running = target_.engine->find(group())) node_ = running->borrow();
  if (node_ != nullptr) return {};
  return Error(Errc::not_found,
               "no replica of " + describe({group()}) + " runs on " + view_.name_of(view_.self) +
                   "; `raftkit-ctl groups` shows where they are");
}

Operation::Outcome Operation::done(const Result<void>& outcome,
                                   const std::string& message,
                                   NodeId id) const {
  if (!outcome) return outcome.error();
  if (!request_.is_json) return Reply{Reply::Kind::done, text_of(message) + "\n"};
  return Reply{Reply::Kind::done,
               R"({"message":)" + json_of(message) +
                   (id == NodeId{0} ? "" : R"(,"id":)" + json_of(to_string(id))) + "}\n"};
}

void Operation::log(LogLevel level, std::string_view event, const std::string& text) const {
  std::string line;
  for (const std::string& each : request_.words)
    line += (line.empty() ? "" : " ") + each;
  if (request_.group) line += " --group " + word_for(group());
  target_.events->log(level, event, text, {{"command", line}, {"origin", request_.origin}});
}

}  // namespace raftkit::control
