#include "typed/runner.hpp"

#include <algorithm>
#include <stdexcept>

#include "raftkit/detail/text.hpp"

#include "typed/formats.hpp"

namespace raftkit::typed {

using detail::RequestKind;

namespace {

/// Part of the meaning of a tick in the log: never change it.
constexpr std::size_t kTimersPerTick = 1'000;

Error no_such_request(const Item& item, RequestKind kind) {
  constexpr std::array kinds = {"command", "query", "timer's command"};
  return {Errc::invalid_argument,
          format_text("this release has no {} with the number {}; a new request needs a kSince",
                      kinds.at(std::to_underlying(kind)),
                      item.number)};
}

const detail::Handler* handler_of(const detail::MachineType& type,
                                  const Item& item,
                                  RequestKind kind) {
  const detail::Handler* const handler = find_handler(type, item.number);
  return handler != nullptr && handler->type->kind == kind ? handler : nullptr;
}

}  // namespace

const detail::Handler* find_handler(const detail::MachineType& type, std::uint32_t number) {
  const auto found = std::ranges::find(
      type.handlers, number, [](const detail::Handler& each) { return each.type->number; });
  return found == type.handlers.end() ? nullptr : &*found;
}

/// The caller has decoded each body, so this reads only the envelope, and runs no code of the
/// application.
CommandVersions versions_of(const detail::MachineType& type) {
  const std::uint32_t newest = newest_version(type);
  const auto of = [&type, newest](const Bytes& command) {
    std::uint32_t version = 0;
    Items items(command.view());
    while (const auto item = items.next()) {
      version = std::max(version, item->version);
      if (item->version <= newest && item->number != base::kTickNumber &&
          handler_of(type, *item, RequestKind::command) == nullptr)
        throw std::invalid_argument(no_such_request(*item, RequestKind::command).message());
    }
    if (!items.is_whole())
      throw std::invalid_argument("a typed state machine takes no bytes; use call()");
    return version;
  };
  return {newest, of, std::make_shared<std::atomic<std::uint32_t>>(0)};
}

Runner::Runner(const detail::MachineType& type, GroupId group, const CommandVersions& versions)
    : type_(type),
      group_(group),
      newest_(versions.newest),
      level_(versions.level_of_typed),
      state_(type.make()) {}

void Runner::require_known(const FieldLevel& fields) const {
  if (fields.highest() <= newest_) return;
  throw std::logic_error(
      format_text("a field has the version {0}, but the machine only {1}; give the machine `static "
                  "constexpr int kVersion = {0}`",
                  fields.highest(),
                  newest_));
}

Result<std::string> Runner::run(const Item& item,
                                RequestKind kind,
                                Turn& turn,
                                std::uint32_t answer_level) const {
  const detail::Handler* const handler = handler_of(type_, item, kind);
  if (handler == nullptr) return no_such_request(item, kind);
  Database context(turn);
  FieldLevel fields(answer_level);
  auto answer = handler->run(state_.get(), item.body, context, fields);
  if (!answer) {
    return Error(Errc::invalid_argument,
                 format_text("this release cannot decode a {}: {}",
                             name_in(handler->type->signature),
                             answer.error().message()));
  }
  require_known(fields);
  return answer;
}

std::string Runner::run_committed(const Item& item, RequestKind kind, Turn& turn) const {
  auto answer = run(item, kind, turn, turn.level);
  if (answer) return *std::move(answer);
  throw std::runtime_error(answer.error().message() +
                           ". The command is committed, so start a release that knows it");
}

void Runner::run_timers(Turn& turn) {
  for (std::size_t left = kTimersPerTick; left > 0; --left) {
    const auto command = timers_.take_due(turn.tables.own, turn.time);
    if (!command) return;
    static_cast<void>(run_committed(Items(*command).next().value(), RequestKind::timer, turn));
  }
}

Bytes Runner::apply(const Command& command, Tables tables) {
  if (command.level > *level_) *level_ = command.level;
  Turn turn{*this, tables, &timers_, command.level, command.cluster_time};
  base::ProtoWriter result;
  std::size_t answer_bytes = 0;
  Items items(command.payload.view());
  while (const auto item = items.next()) {
    if (answer_bytes >= base::kEnoughAnswerBytes) continue;
    if (item->number == base::kTickNumber) {
      run_timers(turn);
      continue;
    }
    const std::string answer = run_committed(*item, RequestKind::command, turn);
    answer_bytes += answer.size();
    base::add_answer(result, answer);
  }
  if (!items.is_whole())
    throw std::runtime_error(
        "a committed command is not one of a typed state machine of this raftkit");
  return Bytes::copy_of(result.bytes());
}

Result<Bytes> Runner::answer(const Bytes& question, Tables tables, std::uint64_t now) const {
  const auto item = Items(question.view()).next();
  if (!item)
    return Error(Errc::invalid_argument, "a typed state machine takes no bytes; use call()");
  Turn turn{*this, tables, nullptr, level(), now};
  if (item->version > turn.level) {
    return Error(
        Errc::level_too_low,
        format_text(
            "the query needs the level {}, and the group has {} until all its hosts are upgraded",
            item->version,
            turn.level));
  }
  const auto given =
      run(*item, RequestKind::query, turn, std::min(turn.level, item->reader_version));
  if (!given) return given.error();
  return Bytes::copy_of(*given);
}

std::optional<TimedCommand> Runner::next_tick(const Rows& own) {
  const auto at = timers_.next(own);
  if (!at) return std::nullopt;
  return TimedCommand{*at, envelope_of(Item())};
}

}  // namespace raftkit::typed
