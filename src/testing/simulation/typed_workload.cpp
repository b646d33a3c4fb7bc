// The requests of a typed machine, as the simulator's commands and reads.
#include <map>
#include <stdexcept>

#include "raftkit/testing/typed_simulation.hpp"

#include "typed/envelope.hpp"
#include "typed/formats.hpp"

namespace raftkit::detail {

using testing::SimAnswer;
using testing::SimComplaint;
using testing::SimRead;
using testing::SimulationOptions;

namespace {

// The first byte of the result of a read.
constexpr char kQueryAnswered = 'a';
constexpr char kQueryTooNew = 'n';

auto factory_of(const MachineType& type) {
  return [&type](const testing::SimMember& member) {
    return *open_in_memory(type, member.group, member.home(), nullptr);
  };
}

TypedCall checked_for_simulation(TypedCall call, RequestKind kind) {
  const std::string name = typed::name_in(call.type->signature);
  if (call.type->kind != kind) {
    throw std::invalid_argument(
        name + (kind == RequestKind::query
                    ? " is no query, so queries() must not return it"
                    : " is no command that a client can send; give a query to queries()"));
  }
  if (const auto valid = call.type->check(call.body, nullptr); !valid)
    throw std::invalid_argument("the simulation has made an invalid " + name + ": " +
                                valid.error().message());
  return call;
}

}  // namespace

struct TypedWorkload::State {
  const MachineType& type;
  std::uint32_t level_of_reads;
  std::map<std::uint64_t, TypedCall> commands = {};  // of the clients, until they have an answer
  std::multimap<std::uint32_t, Check<SimAnswer>> command_checks = {};
  std::multimap<std::uint32_t, Check<SimRead>> query_checks = {};

  template <class Seen>
  static SimComplaint judge(const std::multimap<std::uint32_t, Check<Seen>>& checks,
                            const TypedCall& call,
                            std::string_view answer,
                            const Seen& seen) {
    for (auto [check, end] = checks.equal_range(call.type->number); check != end; ++check) {
      if (auto complaint = check->second(call.body, answer, seen)) return complaint;
    }
    return std::nullopt;
  }
};

TypedWorkload::TypedWorkload(SimulationOptions& options,
                             const MachineType& type,
                             std::function<TypedCall(const testing::SimCall&)> command)
    : state_(std::make_shared<State>(type, typed::newest_version(type))) {
  options.sessions = options.compare_states = true;
  options.member_state_machine = factory_of(type);
  options.typed.machine = &type;
  options.client_command = [state = state_,
                            make = std::move(command)](const testing::SimCall& next) {
    TypedCall call = checked_for_simulation(make(next), RequestKind::command);
    Bytes envelope = typed::envelope_of(typed::item_of(call));
    if (next.client) state->commands.insert_or_assign(next.number, std::move(call));
    return envelope;
  };
  options.check_answer = [state = state_](const SimAnswer& seen) -> SimComplaint {
    const auto sent = state->commands.extract(seen.number);
    if (sent.empty() || seen.outcome != SimAnswer::Outcome::applied) return std::nullopt;
    Bytes result = seen.result;
    return State::judge(
        state->command_checks, sent.mapped(), typed::take_answer(result)->view(), seen);
  };
}

/// The simulator repeats each read on a replay of the commands, which does not know when the level
/// has risen. So all reads see one level, which every release of the run has.
void TypedWorkload::set_queries(SimulationOptions& options,
                                std::function<TypedCall(std::uint64_t)> query) {
  options.typed.question = [query](std::uint64_t number) {
    return typed::envelope_of(
        typed::item_of(checked_for_simulation(query(number), RequestKind::query)));
  };
  options.read = [state = state_, query](StateMachine& machine, std::uint64_t number) {
    const TypedCall call = checked_for_simulation(query(number), RequestKind::query);
    const auto level = machine.command_versions().level_of_typed;
    const std::uint32_t real = level->exchange(state->level_of_reads);
    const Result<Bytes> answer = machine.answer_query(typed::envelope_of(typed::item_of(call)));
    *level = real;
    if (!answer && answer.error() != Errc::level_too_low)
      throw std::runtime_error(answer.error().message());
    return Bytes::copy_of(answer ? kQueryAnswered + std::string(answer->view())
                                 : std::string{kQueryTooNew});
  };
  options.check_read = [state = state_,
                        query = std::move(query)](const SimRead& seen) -> SimComplaint {
    if (!seen.result.view().starts_with(kQueryAnswered)) return std::nullopt;
    return State::judge(
        state->query_checks, query(seen.number), seen.result.view().substr(1), seen);
  };
}

void TypedWorkload::set_previous(SimulationOptions& options, const MachineType& previous) {
  state_->level_of_reads = typed::newest_version(previous);
  options.typed.previous = &previous;
  const auto record = typed::record_of(state_->type, *typed::record_of(previous, ""));
  options.previous_release = [record,
                              make = factory_of(previous)](const testing::SimMember& member) {
    if (!record) throw std::invalid_argument(record.error().message());
    return make(member);
  };
}

void TypedWorkload::add_check(std::uint32_t number, Check<SimAnswer> check) {
  state_->command_checks.emplace(number, std::move(check));
}

void TypedWorkload::add_check(std::uint32_t number, Check<SimRead> check) {
  state_->query_checks.emplace(number, std::move(check));
}

}  // namespace raftkit::detail
