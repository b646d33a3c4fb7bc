#include "control/operation.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::control {

namespace {

/// Returns nothing if the cluster has only warnings, and nothing is under way.
std::string reason_to_wait(const ClusterView& view) {
  for (const Problem& each : view.problems) {
    const bool ends_by_itself = view.placement && each.code == Code::replica_outside;
    if (each.severity() != Severity::warning || ends_by_itself) return each.sentences();
  }
  for (const auto& [id, group] : view.groups) {
    for (const MemberReport& member : group.newest.members) {
      if (group.report_of(member) != nullptr && !view.works(group, member))
        return view.name_of(member.host) + " is catching up";
    }
  }
  const placement::Overview& placed = view.overview;
  if (view.has(Code::paused)) return {};
  if (!placed.moves.empty()) return "moves under way: " + std::to_string(placed.moves.size());
  for (const std::string& each : placed.waiting) {
    const bool lasts =
        std::ranges::contains(placed.obstacles, each, &placement::Obstacle::sentence);
    if (!lasts) return each;
  }
  return {};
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
  if (is_logged_ && reply.kind == Reply::Kind::done)
    log(LogLevel::info, "control_command", "the command has succeeded");
  if (reply.kind == Reply::Kind::question)
    log(LogLevel::info,
        "control_command",
        "the command is not carried out until the operator confirms it");
  return reply;
}

/// The tool has kVerbs too, and must not link these functions.
Operation::Function Operation::function_of(const Verb& verb) {
  using Row = std::pair<std::string_view, Function>;
  static constexpr auto functions = std::to_array<Row>({
      {"status", &Operation::show_status},
      {"wait", &Operation::wait},
      {"may-stop", &Operation::may_stop},
      {"groups", &Operation::list_groups},
      {"members", &Operation::list_members},
      {"events", &Operation::list_events},
      {"add-learner", &Operation::add_member},
      {"add-witness", &Operation::add_member},
      {"promote", &Operation::promote},
      {"remove", &Operation::remove},
      {"move-leader", &Operation::move_leader},
      {"add-replica", &Operation::move_replica},
      {"move-replica", &Operation::move_replica},
      {"compare", &Operation::compare},
      {"snapshot", &Operation::snapshot},
      {"backup", &Operation::back_up},
      {"repair", &Operation::repair},
      {"recover", &Operation::recover},
      {"hold-level", &Operation::hold_level},
      {"release-level", &Operation::release_level},
      {"restart", &Operation::restart},
      {"erase", &Operation::erase},
      {"restore", &Operation::restore},
      {"drain", &Operation::drain},
      {"cordon", &Operation::cordon},
      {"uncordon", &Operation::uncordon},
      {"retire", &Operation::retire},
      {"unretire", &Operation::retire},
      {"pause", &Operation::pause},
      {"resume", &Operation::pause},
      {"add-group", &Operation::add_group},
      {"remove-group", &Operation::remove_group},
  });
  static_assert(std::ranges::equal(functions, kVerbs, {}, &Row::first, &Verb::name),
                "each verb needs a function");
  return std::ranges::find(functions, verb.name, &Row::first)->second;
}

Operation::Outcome Operation::dispatch() {
  const auto verb = verb_of(request_);
  if (!verb) return verb.error();
  is_logged_ = verb->scope != Verb::Scope::view;
  if (is_logged_) log(LogLevel::info, "control_command", "an operator has sent a command");
  auto ready = admit(*verb);
  // A script may ask just after it has changed the TLS files.
  if (ready && is("may-stop")) target_.vitals->measure();
  if (ready) ready = look();
  if (!ready) return std::move(ready).error();
  // A host that has just died shows life for a moment.
  for (int looks = is("recover") || is("restore") ? 20 : 0; looks > 0 && !view_.one_way.empty();
       --looks) {
    if (!look_again()) return Errc::stopped;
  }
  if (verb->scope == Verb::Scope::placement && target_.cluster == nullptr)
    return Error(Errc::not_supported, word(0) + " needs a program with PlacementOptions");
  const Function function = function_of(*verb);
  return verb->scope == Verb::Scope::group ? at_working_replica(function) : (this->*function)();
}

Result<void> Operation::admit(const Verb& verb) const {
  if (!tool_.progress && verb.scope != Verb::Scope::group)
    return Error(Errc::not_supported, "only the member's local socket accepts " + word(0));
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

Operation::Outcome Operation::show_status() {
  return Reply{view_.problems.empty() ? Reply::Kind::done : Reply::Kind::unwell,
               request_.is_json ? status_json(view_) : status_text(view_)};
}

Operation::Outcome Operation::wait() {
  // An empty change fetches the list, which another host may have changed a moment ago.
  const auto is_list_current = [this] {
    return view_.list == nullptr ||
           (change_list({}) && target_.cluster->list()->version == view_.list->version);
  };
  for (std::string reason; !(reason = reason_to_wait(view_)).empty() || !is_list_current();) {
    if (!reason.empty()) tool_.progress(reason);
    if (!detail::sleep_unless(stop_, std::chrono::milliseconds(500))) return Errc::stopped;
    if (auto seen = look(); !seen) return std::move(seen).error();
  }
  return Reply{Reply::Kind::done, show_status()->text};
}

Operation::Outcome Operation::may_stop() {
  const auto named = hosts_from(1);
  if (!named) return named.error();
  std::set<NodeId> hosts;
  for (const Member& each : named->empty() ? std::vector{target_.self} : *named)
    hosts.insert(each.id);
  const auto verdict = check_stop(view_, hosts);
  if (verdict) return done({}, "Yes: the stop takes no working quorum away.", {{"ok", true}});
  return Reply{Reply::Kind::unwell,
               done({}, "No: " + verdict.error().message(), {{"ok", false}})->text};
}

Operation::Outcome Operation::list_groups() {
  if (auto known = request_.group ? check_group() : Result<void>(); !known)
    return std::move(known).error();
  std::erase_if(view_.groups, [this](const auto& each) {
    return request_.group.value_or(each.first) != each.first;
  });
  return listing(groups_table(view_));
}

Operation::Outcome Operation::list_members() {
  if (auto known = check_group(); !known) return std::move(known).error();
  return listing(members_table(view_, group()));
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
                                   const JsonFields& fields) const {
  if (!outcome) return outcome.error();
  if (!request_.is_json) return Reply{Reply::Kind::done, text_of(message) + "\n"};
  return Reply{Reply::Kind::done, message_json(message, fields)};
}

std::optional<Reply> Operation::ask(const std::string& question) const {
  const std::string text = text_of(question);
  if (request_.is_confirmed && (request_.shown.empty() || request_.shown == text)) return {};
  return Reply{Reply::Kind::question, text};
}

void Operation::log(LogLevel level, std::string_view event, const std::string& text) const {
  std::string line;
  for (const std::string& each : request_.words)
    line += (line.empty() ? "" : " ") + each;
  if (request_.group) line += " --group " + word_for(group());
  target_.events->log(level, event, text, {{"command", line}, {"origin", request_.origin}});
}

}  // namespace raftkit::control
