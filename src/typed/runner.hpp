// Calls the handlers of a typed machine, wherever its rows are stored.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "typed/envelope.hpp"
#include "typed/timers.hpp"

namespace raftkit::typed {

/// Returns null if the machine has no such request.
[[nodiscard]] const detail::Handler* find_handler(const detail::MachineType& type,
                                                  std::uint32_t number);

/// Returns the versions of one replica, with a level of its own.
[[nodiscard]] CommandVersions versions_of(const detail::MachineType& type);

/// The rows of the application, and those of raftkit.
struct Tables {
  Rows& data;
  Rows& own;
};

/// Owner: the state machine's thread. Any thread may call answer() for a machine on a database.
class Runner {
 public:
  Runner(const detail::MachineType& type, GroupId group, const CommandVersions& versions);

  /// Returns the answers. Throws if the command cannot be decoded, which must stop the replica.
  [[nodiscard]] Bytes apply(const Command& command, Tables tables);
  [[nodiscard]] Result<Bytes> answer(const Bytes& question, Tables tables, std::uint64_t now) const;
  [[nodiscard]] std::optional<TimedCommand> next_tick(const Rows& own);
  /// The rows have been replaced, or have lost writes.
  void forget_timers() { timers_ = {}; }

  /// Throws std::logic_error if a field is newer than the machine, because no level would admit it.
  void require_known(const FieldLevel& fields) const;
  [[nodiscard]] const detail::MachineType& type() const { return type_; }
  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] std::uint32_t level() const { return *level_; }
  /// The machine's object.
  [[nodiscard]] void* state() const { return state_.get(); }

 private:
  [[nodiscard]] std::string run_committed(const Item& item,
                                          detail::RequestKind kind,
                                          Turn& turn) const;
  [[nodiscard]] Result<std::string> run(const Item& item,
                                        detail::RequestKind kind,
                                        Turn& turn,
                                        std::uint32_t answer_level) const;
  void run_timers(Turn& turn);

  const detail::MachineType& type_;
  GroupId group_;
  std::uint32_t newest_;
  std::shared_ptr<std::atomic<std::uint32_t>> level_;
  std::shared_ptr<void> state_;
  Timers timers_;
};

/// What the Context of a handler refers to.
struct Turn {
  const Runner& runner;
  Tables tables;
  Timers* timers = nullptr;  ///< null in a query
  std::uint32_t level = 0;
  std::uint64_t time = 0;
};

}  // namespace raftkit::typed
