// The calls of Context and Database.
#include <algorithm>
#include <stdexcept>

#include "raftkit/detail/endian.hpp"
#include "raftkit/detail/text.hpp"

#include "typed/formats.hpp"
#include "typed/runner.hpp"

namespace raftkit {

GroupId Context::group() const {
  return turn_.runner.group();
}

std::uint32_t Context::level() const {
  return turn_.level;
}

ClusterTime Context::now() const {
  return ClusterTime(std::chrono::milliseconds(turn_.time));
}

// NOLINTBEGIN(readability-make-member-function-const): a query must not call these
std::uint64_t Context::next_number() {
  constexpr std::string_view row = "n";
  const auto last = turn_.tables.own.get(row);
  const std::uint64_t next = (last ? load_big_endian<std::uint64_t>(*last) : 0) + 1;
  turn_.tables.own.put(row, big_endian(next));
  return next;
}

void Context::store_timer(std::string_view key,
                          ClusterTime at,
                          const void* type,
                          std::string_view body,
                          const FieldLevel& fields) {
  const auto handlers = turn_.runner.type().handlers;
  const auto handler = std::ranges::find(handlers, type, &detail::Handler::tag);
  if (handler == handlers.end())
    throw std::logic_error(
        "set_timer() has a command that the machine's Requests lack; add it there");
  turn_.runner.require_known(fields);
  if (handler->type->since > turn_.level) return;
  const auto time =
      static_cast<std::uint64_t>(std::max(at, ClusterTime()).time_since_epoch().count());
  turn_.timers->set(turn_.tables.own,
                    key,
                    time,
                    typed::envelope_of({.number = handler->type->number, .body = body}).view());
}

void Context::cancel_timer(std::string_view key) {
  turn_.timers->cancel(turn_.tables.own, key);
}

void Database::write(std::string_view key, std::string_view bytes, const FieldLevel& fields) {
  turn().runner.require_known(fields);
  turn().tables.data.put(key, bytes);
}

void Database::erase(std::string_view key) {
  turn().tables.data.erase(key);
}
// NOLINTEND(readability-make-member-function-const)

std::optional<std::string> Database::read(std::string_view key) const {
  return turn().tables.data.get(key);
}

typed::RowList Database::read(const ScanRange& range) const {
  return turn().tables.data.scan(range);
}

/// The key may be personal data, so the message has only its size.
void Database::throw_unreadable(std::string_view key, const char* type, const Error& why) {
  throw std::runtime_error(format_text("the row with a key of {} bytes is no {}: {}",
                                       key.size(),
                                       typed::name_in(type),
                                       why.message()));
}

}  // namespace raftkit
