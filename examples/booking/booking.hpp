// Sells seats. A customer holds a seat for a while, and then buys it or loses it.
#pragma once

#include "raftkit/typed.hpp"

enum class Refusal : std::uint8_t { taken, not_held };

struct Seat {
  std::string customer;
  std::uint64_t ticket = 0;  // 0 while the seat is only held
};

struct Hold {
  static constexpr int kNumber = 1;
  using Answer = std::expected<void, Refusal>;
  std::string seat, customer;
  std::chrono::seconds lasts{2};

  [[nodiscard]] std::string_view shard_key() const { return seat; }
  [[nodiscard]] raftkit::Result<void> validate() const {
    if (lasts.count() > 0 && lasts <= std::chrono::hours(1)) return {};
    return raftkit::Error(raftkit::Errc::invalid_argument, "a hold lasts from a second to an hour");
  }
};

struct Buy {
  static constexpr int kNumber = 2;
  using Answer = std::expected<std::uint64_t, Refusal>;  // the ticket
  std::string seat, customer;

  [[nodiscard]] std::string_view shard_key() const { return seat; }
};

struct Look {
  static constexpr int kNumber = 3;
  using Answer = std::optional<Seat>;
  std::string seat;

  [[nodiscard]] std::string_view shard_key() const { return seat; }
};

// It has no Answer, so only a timer can send it.
struct Release {
  static constexpr int kNumber = 4;
  std::string seat;
};

struct Booking {
  using Requests = std::variant<Hold, Buy, Look, Release>;

  static Hold::Answer apply(const Hold& hold, raftkit::Database& db) {
    if (db.get<Seat>(hold.seat)) return std::unexpected(Refusal::taken);
    db.put(hold.seat, Seat{hold.customer});
    db.set_timer(hold.seat, hold.lasts, Release{hold.seat});
    return {};
  }

  static Buy::Answer apply(const Buy& buy, raftkit::Database& db) {
    std::optional<Seat> seat = db.get<Seat>(buy.seat);
    if (!seat || seat->customer != buy.customer) return std::unexpected(Refusal::not_held);
    if (seat->ticket != 0) return std::unexpected(Refusal::taken);
    seat->ticket = db.next_number();
    db.put(buy.seat, *seat);
    db.cancel_timer(buy.seat);
    return seat->ticket;
  }

  static void apply(const Release& release, raftkit::Database& db) { db.erase(release.seat); }

  static Look::Answer answer(const Look& look, const raftkit::Database& db) {
    return db.get<Seat>(look.seat);
  }
};
