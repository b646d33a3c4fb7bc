#include "rpc/status.hpp"

#include <array>
#include <string>
#include <string_view>

namespace kvstore {

using raftkit::Errc;

namespace {

struct ErrorStatus {
  RequestError error;
  StatusCode code;
  std::string_view text;
};

constexpr auto kErrorStatuses = std::to_array<ErrorStatus>({
    {RequestError::key_not_provided,
     StatusCode::invalid_argument,
     "etcdserver: key is not provided"},
    {RequestError::key_not_found, StatusCode::invalid_argument, "etcdserver: key not found"},
    {RequestError::value_provided, StatusCode::invalid_argument, "etcdserver: value is provided"},
    {RequestError::lease_provided, StatusCode::invalid_argument, "etcdserver: lease is provided"},
    {RequestError::too_many_operations,
     StatusCode::invalid_argument,
     "etcdserver: too many operations in txn request"},
    {RequestError::duplicate_key,
     StatusCode::invalid_argument,
     "etcdserver: duplicate key given in txn request"},
    {RequestError::lease_not_found, StatusCode::not_found, "etcdserver: requested lease not found"},
    {RequestError::compacted,
     StatusCode::out_of_range,
     "etcdserver: mvcc: required revision has been compacted"},
    {RequestError::future_revision,
     StatusCode::out_of_range,
     "etcdserver: mvcc: required revision is a future revision"},
    {RequestError::malformed_command,
     StatusCode::internal,
     "etcdserver: the log entry is not understood by this version"},
    {RequestError::response_too_large,
     StatusCode::resource_exhausted,
     "etcdserver: the response is too large"},
    {RequestError::lease_exists,
     StatusCode::failed_precondition,
     "etcdserver: lease already exists"},
    {RequestError::lease_ttl_too_large,
     StatusCode::out_of_range,
     "etcdserver: too large lease TTL"},
    {RequestError::no_space,
     StatusCode::resource_exhausted,
     "etcdserver: mvcc: database space exceeded"},
    {RequestError::invalid_sort_option,
     StatusCode::invalid_argument,
     "etcdserver: invalid sort option"},
    {RequestError::not_capable, StatusCode::unavailable, "etcdserver: not capable"},
    {RequestError::corrupt, StatusCode::data_loss, "etcdserver: corrupt cluster"},
    {RequestError::damaged_response,
     StatusCode::data_loss,
     "kvstore: the request was carried out, but a value for its response is damaged on this "
     "member"},
    {RequestError::omitted_response,
     StatusCode::data_loss,
     "kvstore: the request was carried out, but a compaction removed its previous values before "
     "the client had read them"},
    {RequestError::void_in_term, StatusCode::unavailable, "etcdserver: leader changed"},
    {RequestError::no_identity, StatusCode::invalid_argument, "etcdserver: user name is empty"},
    {RequestError::user_name_empty, StatusCode::invalid_argument, "etcdserver: user name is empty"},
    {RequestError::bad_token, StatusCode::unauthenticated, "etcdserver: invalid auth token"},
    {RequestError::ended_token,
     StatusCode::invalid_argument,
     "etcdserver: revision of auth store is old"},
    {RequestError::permission_denied,
     StatusCode::permission_denied,
     "etcdserver: permission denied"},
    {RequestError::root_user_missing,
     StatusCode::failed_precondition,
     "etcdserver: root user does not exist"},
    {RequestError::root_role_missing,
     StatusCode::failed_precondition,
     "etcdserver: root user does not have root role"},
    {RequestError::user_exists,
     StatusCode::failed_precondition,
     "etcdserver: user name already exists"},
    {RequestError::user_not_found,
     StatusCode::failed_precondition,
     "etcdserver: user name not found"},
    {RequestError::role_name_empty, StatusCode::invalid_argument, "etcdserver: role name is empty"},
    {RequestError::role_exists,
     StatusCode::failed_precondition,
     "etcdserver: role name already exists"},
    {RequestError::role_not_found,
     StatusCode::failed_precondition,
     "etcdserver: role name not found"},
    {RequestError::role_not_granted,
     StatusCode::failed_precondition,
     "etcdserver: role is not granted to the user"},
    {RequestError::permission_not_given,
     StatusCode::invalid_argument,
     "etcdserver: permission not given"},
    {RequestError::permission_not_granted,
     StatusCode::failed_precondition,
     "etcdserver: permission is not granted to the role"},
    {RequestError::invalid_auth_management,
     StatusCode::invalid_argument,
     "etcdserver: invalid auth management"},
    {RequestError::auth_record_too_large,
     StatusCode::resource_exhausted,
     "kvstore: a role can have at most 4 MiB of permissions, and a user at most 4 MiB of role "
     "names; grant prefixes instead of single keys"},
    {RequestError::rollback_with_auth,
     StatusCode::failed_precondition,
     "kvstore: version 0.2.0 has no authentication, so a rollback is possible only without users "
     "and roles, and only if authentication has never been enabled"},
});

}  // namespace

Status to_status(RequestError error) {
  for (const ErrorStatus& each : kErrorStatuses) {
    if (each.error == error) return {each.code, std::string(each.text)};
  }
  return {StatusCode::unknown, "etcdserver: unknown error"};
}

Status to_status(const raftkit::Error& error) {
  if (const auto request = request_error(error)) return to_status(*request);
  if (error == Errc::not_leader) return {StatusCode::failed_precondition, "etcdserver: not leader"};
  if (error == Errc::no_leader) return {StatusCode::unavailable, "etcdserver: no leader"};
  if (error == Errc::stopped) return {StatusCode::unavailable, "etcdserver: server stopped"};
  // etcd's Go client takes the code for a text that it knows from its own table, where "corrupt
  // cluster" is final. With another text it repeats reads and watches at its other endpoints.
  if (error == Errc::damaged) {
    return {StatusCode::unavailable,
            "etcdserver: corrupt cluster member: it serves no data until it is repaired; use "
            "another member"};
  }
  if (error == Errc::is_witness) {
    return {StatusCode::unavailable,
            "kvstore: this member is a witness, which stores no data and serves no clients; use a "
            "data member"};
  }
  if (error == Errc::overloaded)
    return {StatusCode::resource_exhausted, "etcdserver: too many requests"};
  if (error == Errc::out_of_space) {
    return {StatusCode::resource_exhausted,
            "etcdserver: no disk space for the Raft log on this member"};
  }
  if (error == Errc::command_too_large) {
    return {StatusCode::invalid_argument, "etcdserver: request is too large"};
  }
  // It may yet take effect: etcd's clients treat its time-outs the same way, and do not repeat
  // writes.
  if (error == Errc::commit_unknown || error == Errc::timed_out) {
    return {StatusCode::unavailable, "etcdserver: request timed out"};
  }
  if (error == Errc::proposal_dropped)
    return {StatusCode::unavailable, "etcdserver: leader changed"};
  if (error == Errc::corrupt_data) return {StatusCode::data_loss, "etcdserver: " + error.message()};
  return {StatusCode::unknown, "etcdserver: " + error.message()};
}

}  // namespace kvstore
