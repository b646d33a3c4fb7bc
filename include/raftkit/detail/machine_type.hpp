// Checks a typed machine at compile time, and turns it into a table that the library can run.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <variant>

#include "raftkit/state_machine.hpp"
#include "raftkit/typed_context.hpp"

namespace raftkit {
struct RocksDbOptions;
}

namespace raftkit::detail {

enum class RequestKind : std::uint8_t { command, query, timer };

/// A request as this release's codec writes it.
struct Rewritten {
  std::string body = {};
  std::uint32_t version = 0;  ///< of its fields
};

/// What the caller of a request knows of its type.
struct RequestType {
  std::uint32_t number = 0;
  std::uint32_t since = 0;
  RequestKind kind = RequestKind::command;
  const char* signature = "";
  /// Describes the request, and then its answer.
  void (*describe)(Layout&) = nullptr;
  /// Decodes and validates a request, and returns its shard key. `again` may be null.
  Result<std::optional<std::string>> (*check)(std::string_view body, Rewritten* again) = nullptr;
};

struct Handler {
  const RequestType* type = nullptr;
  const void* tag = nullptr;
  /// Returns the encoded answer. It fails only before it has called the handler.
  Result<std::string> (*run)(void* state, std::string_view body, Database&, FieldLevel&) = nullptr;
};

struct MachineType {
  std::span<const Handler> handlers;
  std::uint32_t declared_version = 0;
  bool is_on_database = false;
  void (*describe)(Layout&) = nullptr;
  std::shared_ptr<void> (*make)() = nullptr;
  std::string (*save)(const void* state, FieldLevel&) = nullptr;
  Result<void> (*load)(void* state, std::string_view bytes) = nullptr;
};

/// Makes a state machine with sessions. It keeps even a database's rows in memory.
[[nodiscard]] Result<std::unique_ptr<StateMachine>> open_in_memory(const MachineType& type,
                                                                   GroupId group,
                                                                   const StateMachineHome& home,
                                                                   const RocksDbOptions* options);
/// Makes a state machine on RocksDB. The name is the linker's error if that component is missing.
[[nodiscard]] Result<std::unique_ptr<StateMachine>>
link_raftkit_rocksdb_for_a_machine_with_a_database(const MachineType& type,
                                                   GroupId group,
                                                   const StateMachineHome& home,
                                                   const RocksDbOptions* options);
using OpenMachine = decltype(&open_in_memory);

// --- finding the handlers

template <class Machine, class Request, class... More>
concept Applies = requires(Machine& machine, const Request& request, More&... more) {
  machine.apply(request, more...);
};
template <class Machine, class Request, class... More>
concept Answers = requires(Machine& machine, const Request& request, More&... more) {
  machine.answer(request, more...);
};

template <class Machine, class Request>
concept IsCommand = Applies<Machine, Request> || Applies<Machine, Request, Database>;
template <class Machine, class Request>
concept IsQuery =
    Answers<const Machine, Request> || Answers<const Machine, Request, const Database>;
template <class Machine, class Request>
concept UsesDatabase =
    (Applies<Machine, Request, Database> && !Applies<Machine, Request, Context>) ||
    (Answers<const Machine, Request, const Database> &&
     !Answers<const Machine, Request, const Context>);

template <class Machine, class Request>
decltype(auto) handle(Machine& machine, const Request& request, Database& context) {
  if constexpr (Applies<Machine, Request, Database>) {
    return machine.apply(request, context);
  } else if constexpr (Applies<Machine, Request>) {
    return machine.apply(request);
  } else if constexpr (Answers<const Machine, Request, const Database>) {
    return std::as_const(machine).answer(request, std::as_const(context));
  } else {
    return std::as_const(machine).answer(request);
  }
}

template <class Request>
using AnswerOrVoid =
    std::conditional_t<HasAnswer<Request>, Declared<Request>, struct NoAnswer>::Answer;
struct NoAnswer {
  using Answer = void;
};

// --- the mistakes

enum class Mistake : std::uint8_t {
  none,
  no_number,
  same_number,
  no_handler,
  two_handlers,
  not_const,
  no_answer,
  wrong_answer
};

template <class Machine, class Request, class... All>
consteval Mistake mistake_of() {
  if constexpr (!IsCommand<Machine, Request> && !IsQuery<Machine, Request>) {
    return Answers<Machine, Request> || Answers<Machine, Request, Database> ? Mistake::not_const
                                                                            : Mistake::no_handler;
  } else {
    if (!HasNumber<Request>) return Mistake::no_number;
    // Only the first of the requests that share a number reports it.
    const std::array is_same{std::is_same_v<Request, All>...};
    const std::array shares{(number_of_request<Request>() == number_of_request<All>())...};
    if (std::ranges::count(shares, true) > 1 &&
        std::ranges::find(shares, true) - shares.begin() ==
            std::ranges::find(is_same, true) - is_same.begin())
      return Mistake::same_number;
    if (IsCommand<Machine, Request> && IsQuery<Machine, Request>) return Mistake::two_handlers;
    using Given = std::remove_cvref_t<decltype(detail::handle(
        std::declval<Machine&>(), std::declval<const Request&>(), std::declval<Database&>()))>;
    if (!HasAnswer<Request> && (IsQuery<Machine, Request> || !std::is_void_v<Given>))
      return Mistake::no_answer;
    return std::is_same_v<Given, AnswerOrVoid<Request>> ? Mistake::none : Mistake::wrong_answer;
  }
}

template <class Machine, class Request, Mistake Found>
struct CheckRequest {
  static_assert(Found != Mistake::no_number,
                "the request needs `static constexpr int kNumber`, from 1 on");
  static_assert(Found != Mistake::same_number,
                "another request of the machine has the same kNumber");
  static_assert(Found != Mistake::no_handler,
                "the machine has no public function apply() or answer() that takes this request");
  static_assert(Found != Mistake::two_handlers,
                "a request is a command with apply() or a query with answer(), and not both");
  static_assert(Found != Mistake::not_const,
                "answer() must be const, and so must its Context or Database");
  static_assert(Found != Mistake::no_answer,
                "the request needs `using Answer = ...`, unless it is a timer's command, whose "
                "handler returns void");
  static_assert(Found != Mistake::wrong_answer,
                "the handler must return exactly the request's Answer");
};

template <class Machine, class Requests>
struct CheckMachine {
  static_assert(false,
                "the machine needs `using Requests = std::variant<...>` with all its requests");
  static constexpr bool kIsRight = false;
};

template <class Machine, class... All>
struct CheckMachine<Machine, std::variant<All...>> {
  static constexpr bool kIsOnDatabase = (... || UsesDatabase<Machine, All>);
  static constexpr bool kHasRightState = !kIsOnDatabase || std::is_empty_v<Machine>;
  static_assert(
      kHasRightState,
      "a machine whose handlers take a Database keeps its state there, and has no fields");
  // NOLINTBEGIN(bugprone-sizeof-expression): it instantiates the checks
  static_assert((... &&
                 (sizeof(CheckRequest<Machine, All, mistake_of<Machine, All, All...>()>) > 0)));
  // NOLINTEND(bugprone-sizeof-expression)
  static constexpr bool kIsRight =
      kHasRightState && (... && (mistake_of<Machine, All, All...>() == Mistake::none));
  template <class Request>
  static constexpr bool kHas = (... || std::is_same_v<Request, All>);
};

template <class Machine>
auto requests_of() {
  if constexpr (requires { typename Machine::Requests; })
    return std::type_identity<typename Machine::Requests>();
  else
    return std::type_identity<void>();
}

template <class Machine>
using Checked = CheckMachine<Machine, typename decltype(requests_of<Machine>())::type>;

// --- the tables

template <class Request>
Result<std::optional<std::string>> check_request(std::string_view body, Rewritten* again) {
  const RoomForRequest room(body.size());
  const Result<Request> request = Codec<Request>::decode(body, UnknownFields::refuse);
  if (!request) return request.error();
  if (auto valid = detail::validate_request(*request); !valid) return std::move(valid).error();
  if (again != nullptr) {
    FieldLevel all;
    again->body = Codec<Request>::encode(*request, all);
    again->version = all.highest();
  }
  return detail::shard_key_of(*request);
}

template <class Request>
void describe_request(Layout& out) {
  detail::describe<Request>(out);
  detail::describe<AnswerOrVoid<Request>>(out);
}

template <class Machine, class Request>
inline constexpr RequestType kRequestType{number_of_request<Request>(),
                                          since_of_request<Request>(),
                                          IsQuery<Machine, Request> ? RequestKind::query
                                          : HasAnswer<Request>      ? RequestKind::command
                                                                    : RequestKind::timer,
                                          signature_with<Request>(),
                                          describe_request<Request>,
                                          check_request<Request>};

template <class Machine, class Request>
Result<std::string> run_request(void* state,
                                std::string_view body,
                                Database& context,
                                FieldLevel& level) {
  const Result<Request> request = Codec<Request>::decode(body, UnknownFields::refuse);
  if (!request) return request.error();
  Machine& machine = *static_cast<Machine*>(state);
  if constexpr (std::is_void_v<AnswerOrVoid<Request>>) {
    detail::handle(machine, *request, context);
    return std::string();
  } else {
    return Codec<AnswerOf<Request>>::encode(detail::handle(machine, *request, context), level);
  }
}

template <class Machine>
consteval std::uint32_t declared_version_of() {
  if constexpr (requires { Machine::kVersion; })
    return static_cast<std::uint32_t>(Machine::kVersion);
  return 0;
}

template <class Machine, class... All>
const MachineType& machine_type_with(std::variant<All...>* /*requests*/) {
  constexpr bool is_on_database = Checked<Machine>::kIsOnDatabase;
  using State = std::conditional_t<is_on_database, std::monostate, Machine>;
  static constexpr std::array<Handler, sizeof...(All)> handlers{
      Handler{&kRequestType<Machine, All>, &kTagOf<All>, run_request<Machine, All>}...};
  static constexpr MachineType type{
      handlers,
      declared_version_of<Machine>(),
      is_on_database,
      describe<State>,
      []() -> std::shared_ptr<void> { return std::make_shared<Machine>(); },
      [](const void* state, FieldLevel& level) {
        return is_on_database ? std::string()
                              : Codec<State>::encode(*static_cast<const State*>(state), level);
      },
      [](void* state, std::string_view bytes) -> Result<void> {
        if (is_on_database) return {};
        auto loaded = Codec<State>::decode(bytes, UnknownFields::refuse);
        if (!loaded) return std::move(loaded).error();
        *static_cast<State*>(state) = *std::move(loaded);
        return {};
      }};
  return type;
}

template <class Machine>
const MachineType& machine_type() {
  if constexpr (Checked<Machine>::kIsRight) {
    return machine_type_with<Machine>(static_cast<Machine::Requests*>(nullptr));
  } else {
    std::unreachable();  // The program does not compile.
  }
}

template <class Machine>
consteval OpenMachine opener_of() {
  if constexpr (requires { requires Checked<Machine>::kIsOnDatabase; }) {
    return link_raftkit_rocksdb_for_a_machine_with_a_database;
  } else {
    return open_in_memory;
  }
}

}  // namespace raftkit::detail
