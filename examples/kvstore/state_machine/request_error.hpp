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
  // The refusals of auth::Verdict.
  no_identity = 19,
  bad_token = 20,
  ended_token = 21,
  permission_denied = 22,
  // The refusals of changes to users and roles.
  root_user_missing = 23,
  root_role_missing = 24,
  user_name_empty = 25,
  user_exists = 26,
  user_not_found = 27,
  role_name_empty = 28,
  role_exists = 29,
  role_not_found = 30,
  role_not_granted = 31,
  permission_not_given = 32,
  permission_not_granted = 33,
  invalid_auth_management = 34,
  auth_record_too_large = 35,
  rollback_with_auth = 36,

  damaged_response = 37,  ///< not a refusal: the command has taken effect
  omitted_response = 38,  ///< the same, for a response that was deferred
};

[[nodiscard]] raftkit::Error make_error(RequestError error);
/// The RequestError in `error`, if it is one.
[[nodiscard]] std::optional<RequestError> request_error(const raftkit::Error& error);

}  // namespace kvstore
