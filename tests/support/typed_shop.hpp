// Two releases of a typed machine, each with its state in memory and in a database.
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <unordered_map>
#include <vector>

#include "raftkit/typed_context.hpp"

namespace raftkit::test::shop {

enum class Refusal : std::uint8_t { taken, not_held };

template <int Release>
struct Hold {
  std::string holder;
  std::uint64_t number = 0;

  bool operator==(const Hold&) const = default;
};
template <>
struct Hold<1> {
  std::string holder;
  std::uint64_t number = 0;
  Since<1, std::string> note = {};

  bool operator==(const Hold&) const = default;
};

/// Holds a seat, for `lasts` if that is not 0.
template <int Release>
struct Take {
  static constexpr int kNumber = 1;
  using Answer = std::expected<Hold<Release>, Refusal>;
  std::string seat;
  Hold<Release> hold = {};
  std::chrono::milliseconds lasts{0};

  [[nodiscard]] std::string_view shard_key() const { return seat; }
  [[nodiscard]] Result<void> validate() const {
    return seat.empty() ? Error(Errc::not_found, "a seat needs a name") : Result<void>();
  }
};

struct Free {
  static constexpr int kNumber = 2;
  using Answer = std::expected<void, Refusal>;
  std::string seat;

  [[nodiscard]] std::string_view shard_key() const { return seat; }
};

template <int Release>
struct Look {
  static constexpr int kNumber = 3;
  using Answer = std::optional<Hold<Release>>;
  std::string seat;

  [[nodiscard]] std::string_view shard_key() const { return seat; }
};

struct Holders {
  static constexpr int kNumber = 4;
  using Answer = std::unordered_map<std::string, std::string>;
};

struct Expire {
  static constexpr int kNumber = 5;
  std::string seat;
};

struct FreeAll {
  static constexpr int kNumber = 6;
  static constexpr int kSince = 1;
  using Answer = std::size_t;
};

struct Level {
  static constexpr int kNumber = 7;
  static constexpr int kSince = 1;
  using Answer = std::pair<GroupId, std::uint32_t>;
};

/// A second one with the same number stops the replica.
struct Mark {
  static constexpr int kNumber = 8;
  using Answer = std::string;
  std::uint64_t number = 0;
  std::size_t answer_bytes = 0;
  std::string padding = {};
};

struct Marks {
  static constexpr int kNumber = 9;
  using Answer = std::set<std::uint64_t>;
};

inline std::string answer_to(const Mark& mark, bool is_new) {
  if (!is_new)
    throw std::logic_error("the command " + std::to_string(mark.number) + " is applied twice");
  return std::to_string(mark.number).append(mark.answer_bytes, ' ');
}

template <int Release>
using RequestsOf = std::conditional_t<
    Release == 0,
    std::variant<Take<0>, Free, Look<0>, Holders, Expire, Mark, Marks>,
    std::variant<Take<1>, Free, Look<1>, Holders, Expire, FreeAll, Level, Mark, Marks>>;

/// The second release notes "plain" whatever the level is, so raftkit has to leave that out.
template <int Release>
Hold<Release> granted(const Take<Release>& take, Context& context) {
  Hold<Release> hold = take.hold;
  hold.number = context.next_number();
  if constexpr (Release > 0) hold.note = hold.note.value_or("plain");
  if (take.lasts.count() > 0) context.set_timer(take.seat, take.lasts, Expire{take.seat});
  return hold;
}

template <int Release>
struct InMemory {
  using Requests = RequestsOf<Release>;

  Take<Release>::Answer apply(const Take<Release>& take, Context& context) {
    if (seats.contains(take.seat)) return std::unexpected(Refusal::taken);
    return seats[take.seat] = granted(take, context);
  }
  Free::Answer apply(const Free& free, Context& context) {
    context.cancel_timer(free.seat);
    return seats.erase(free.seat) > 0 ? Free::Answer() : std::unexpected(Refusal::not_held);
  }
  void apply(const Expire& expire) { seats.erase(expire.seat); }
  std::size_t apply(const FreeAll& /*all*/, Context& context) {
    for (const auto& [seat, hold] : seats)
      context.cancel_timer(seat);
    return std::exchange(seats, {}).size();
  }
  [[nodiscard]] Look<Release>::Answer answer(const Look<Release>& look) const {
    return seats.contains(look.seat) ? std::optional(seats.at(look.seat)) : std::nullopt;
  }
  [[nodiscard]] Holders::Answer answer(const Holders& /*all*/) const {
    Holders::Answer all;
    for (const auto& [seat, hold] : seats)
      all[seat] = hold.holder;
    return all;
  }
  static Level::Answer answer(const Level& /*level*/, const Context& context) {
    return {context.group(), context.level()};
  }
  std::string apply(const Mark& mark) { return answer_to(mark, marks.insert(mark.number).second); }
  [[nodiscard]] Marks::Answer answer(const Marks& /*all*/) const { return marks; }

  std::unordered_map<std::string, Hold<Release>> seats;
  Marks::Answer marks;
};

template <int Release>
struct OnDatabase {
  using Requests = RequestsOf<Release>;

  static Take<Release>::Answer apply(const Take<Release>& take, Database& db) {
    if (db.get<Hold<Release>>("s" + take.seat)) return std::unexpected(Refusal::taken);
    db.put("s" + take.seat, granted(take, db));
    return db.get<Hold<Release>>("s" + take.seat).value();
  }
  static Free::Answer apply(const Free& free, Database& db) {
    if (!db.get<Hold<Release>>("s" + free.seat)) return std::unexpected(Refusal::not_held);
    db.cancel_timer(free.seat);
    db.erase("s" + free.seat);
    return {};
  }
  static void apply(const Expire& expire, Database& db) { db.erase("s" + expire.seat); }
  /// It ends only if a scan sees the command's own deletions.
  static std::size_t apply(const FreeAll& /*all*/, Database& db) {
    for (std::size_t count = 0;; ++count) {
      const auto first = db.scan<Hold<Release>>({.prefix = "s", .limit = 1});
      if (first.empty() || !apply(Free{first.front().first.substr(1)}, db)) return count;
    }
  }
  static Look<Release>::Answer answer(const Look<Release>& look, const Database& db) {
    return db.get<Hold<Release>>("s" + look.seat);
  }
  static Holders::Answer answer(const Holders& /*all*/, const Database& db) {
    Holders::Answer all;
    for (const auto& [seat, hold] : db.scan<Hold<Release>>({"s"}))
      all[seat.substr(1)] = hold.holder;
    return all;
  }
  static std::string apply(const Mark& mark, Database& db) {
    const std::string key = "m" + std::to_string(mark.number);
    const bool is_new = !db.get<std::uint64_t>(key);
    db.put(key, mark.number);
    return answer_to(mark, is_new);
  }
  static Marks::Answer answer(const Marks& /*all*/, const Database& db) {
    Marks::Answer all;
    for (const auto& [key, number] : db.scan<std::uint64_t>({"m"}))
      all.insert(number);
    return all;
  }
  static Level::Answer answer(const Level& /*level*/, const Context& context) {
    return {context.group(), context.level()};
  }
};

}  // namespace raftkit::test::shop
