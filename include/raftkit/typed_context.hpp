// What a handler of a typed machine gets besides its request: the time, timers and the database.
//
// Tier: start.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftkit/typed_codec.hpp"
#include "raftkit/typed_request.hpp"
#include "raftkit/types.hpp"

namespace raftkit {

class ClusterClock;
namespace typed {
struct Turn;
}

/// A moment of the cluster time, which is equal on all replicas of a group and is not the time of
/// day. It can fall behind, but never runs fast.
using ClusterTime = std::chrono::time_point<ClusterClock, std::chrono::milliseconds>;

/// The second argument of a handler. A query gets it const. Owner: that call of the handler.
class Context {
 public:
  Context(const Context&) = delete;
  Context(Context&&) = delete;
  Context& operator=(const Context&) = delete;
  Context& operator=(Context&&) = delete;

  /// Returns the group of this replica.
  [[nodiscard]] GroupId group() const;
  /// Returns the group's level. A command must do what the release of that version does.
  [[nodiscard]] std::uint32_t level() const;
  /// Returns the cluster time. It never goes back from one command to the next, but a query may see
  /// an earlier time than another query did.
  [[nodiscard]] ClusterTime now() const;

  /// Returns 1, 2, 3 and so on. The group stores the count with its state.
  [[nodiscard]] std::uint64_t next_number();

  /// Has the group apply `command` once, as soon as the cluster time has reached `at`. It replaces
  /// a timer with the same key. Timers that are due run in the order of their times, and then of
  /// their keys. If the command's type is newer than the level, the call does nothing, as an older
  /// replica would. It throws std::logic_error if the machine's `Requests` lack that type.
  template <class Command>
  void set_timer(std::string_view key, ClusterTime at, const Command& command) {
    static_assert(detail::HasNumber<Command> && !detail::HasAnswer<Command>,
                  "a timer's command has a kNumber and no Answer, so that no caller can send it");
    FieldLevel fields(level());
    std::string body = Codec<Command>::encode(command, fields);
    store_timer(key, at, &detail::kTagOf<Command>, body, fields);
  }
  /// Sets the timer to `delay` from now. No delay is too long.
  ///
  ///     context.set_timer(seat, 10min, Release{seat});
  template <class Command, std::integral Count, class Period>
  void set_timer(std::string_view key,
                 std::chrono::duration<Count, Period> delay,
                 const Command& command) {
    constexpr std::chrono::years longest{1'000'000};
    const auto bounded = std::clamp<std::chrono::duration<double, std::milli>>(delay, {}, longest);
    set_timer(key, now() + std::chrono::ceil<std::chrono::milliseconds>(bounded), command);
  }
  /// Ends the timer with this key, if there is one. Its command is then never applied.
  void cancel_timer(std::string_view key);

 protected:
  /// Only raftkit makes one.
  explicit Context(typed::Turn& turn) : turn_(turn) {}
  ~Context() = default;
  /// Returns what raftkit knows of this call.
  [[nodiscard]] typed::Turn& turn() const { return turn_; }

 private:
  void store_timer(std::string_view key,
                   ClusterTime at,
                   const void* type,
                   std::string_view body,
                   const FieldLevel& fields);

  typed::Turn& turn_;
};

/// The rows that Database::scan() returns.
struct ScanRange {
  std::string_view prefix = {};                ///< All keys begin with it.
  std::optional<std::string_view> after = {};  ///< All keys follow it, if it has a value.
  std::size_t limit = SIZE_MAX;                ///< The most rows.
};

/// The second argument of the handlers of a machine whose state is in RocksDB. A command sees its
/// own writes, which raftkit stores atomically when the handler returns. A query gets it const, and
/// sees one state. The calls throw if a row is damaged or is no `T`; let that exception pass.
/// Owner: that call of the handler.
class Database final : public Context {
 public:
  /// Only raftkit makes one.
  explicit Database(typed::Turn& turn) : Context(turn) {}

  /// Returns the value of `key`, or nothing.
  template <class T>
  [[nodiscard]] std::optional<T> get(std::string_view key) const {
    const std::optional<std::string> bytes = read(key);
    return bytes ? std::optional<T>(std::in_place, value_of<T>(key, *bytes)) : std::nullopt;
  }
  /// Returns the keys and values of a range, in the order of the keys' bytes.
  ///
  ///     for (const auto& [key, seat] : db.scan<Seat>({.prefix = "seat/", .limit = 100})) ...
  template <class T>
  [[nodiscard]] std::vector<std::pair<std::string, T>> scan(const ScanRange& range) const {
    std::vector<std::pair<std::string, T>> rows;
    for (auto& [key, bytes] : read(range)) {
      T value = value_of<T>(key, bytes);
      rows.emplace_back(std::move(key), std::move(value));
    }
    return rows;
  }

  /// Stores `value` under `key`, without the fields that are newer than the level.
  template <class T>
  void put(std::string_view key, const T& value) {
    if constexpr (std::is_default_constructible_v<T>) static_cast<void>(&detail::kRowType<T>);
    FieldLevel fields(level());
    const std::string bytes = Codec<T>::encode(value, fields);
    write(key, bytes, fields);
  }
  /// Deletes `key`, if it exists.
  void erase(std::string_view key);

 private:
  template <class T>
  static T value_of(std::string_view key, std::string_view bytes) {
    static_cast<void>(&detail::kRowType<T>);
    auto value = Codec<T>::decode(bytes, UnknownFields::refuse);
    if (!value) throw_unreadable(key, detail::signature_with<T>(), value.error());
    return *std::move(value);
  }
  [[noreturn]] static void throw_unreadable(std::string_view key,
                                            const char* type,
                                            const Error& why);

  [[nodiscard]] std::optional<std::string> read(std::string_view key) const;
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> read(const ScanRange& range) const;
  void write(std::string_view key, std::string_view bytes, const FieldLevel& fields);
};

}  // namespace raftkit
