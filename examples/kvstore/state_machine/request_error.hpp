// Why a request is refused: what etcd's clients tell apart.
#pragma once

#include <cstdint>
#include <optional>

#include "raftkit/error.hpp"

namespace kvstore {

/// Travels from apply to the waiting client as a number: never reuse one.
enum class RequestError : std::uint8_t {
  key_not_provided = 1,
  key_not_found = 2,
  value_provided = 3,
  lease_provided = 4,
  too_many_operations = 5,
  duplicate_key = 6,
  lease_not_found = 7,
  compacted = 8,
  future_revision = 9,
  malformed_command = 10,  ///< a log entry that no version can carry out
  response_too_large = 11,
  lease_exists = 12,
  lease_ttl_too_large = 13,
  no_space = 14,
  not_capable = 15,   ///< the cluster's feature level is too low
  corrupt = 16,       ///< the alarm CORRUPT names this member
  void_in_term = 17,  ///< the command held only in the term of the leader that proposed it
  invalid_sort_option = 18,
};

[[nodiscard]] raftkit::Error make_error(RequestError error);
/// The RequestError in `error`, if it is one.
[[nodiscard]] std::optional<RequestError> request_error(const raftkit::Error& error);

}  // namespace kvstore
