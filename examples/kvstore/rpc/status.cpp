#include "rpc/status.hpp"

namespace kvstore {

using raftkit::Errc;

Status to_status(RequestError error) {
  switch (error) {
    case RequestError::key_not_provided:
      return {StatusCode::invalid_argument, "etcdserver: key is not provided"};
    case RequestError::key_not_found:
      return {StatusCode::invalid_argument, "etcdserver: key not found"};
    case RequestError::value_provided:
      return {StatusCode::invalid_argument, "etcdserver: value is provided"};
    case RequestError::lease_provided:
      return {StatusCode::invalid_argument, "etcdserver: lease is provided"};
    case RequestError::too_many_operations:
      return {StatusCode::invalid_argument, "etcdserver: too many operations in txn request"};
    case RequestError::duplicate_key:
      return {StatusCode::invalid_argument, "etcdserver: duplicate key given in txn request"};
    case RequestError::lease_not_found:
      return {StatusCode::not_found, "etcdserver: requested lease not found"};
    case RequestError::compacted:
      return {StatusCode::out_of_range, "etcdserver: mvcc: required revision has been compacted"};
    case RequestError::future_revision:
      return {StatusCode::out_of_range, "etcdserver: mvcc: required revision is a future revision"};
    case RequestError::malformed_command:
      return {StatusCode::internal, "etcdserver: the log entry is not understood by this version"};
    case RequestError::response_too_large:
      return {StatusCode::resource_exhausted, "etcdserver: the response is too large"};
    case RequestError::lease_exists:
      return {StatusCode::failed_precondition, "etcdserver: lease already exists"};
    case RequestError::lease_ttl_too_large:
      return {StatusCode::out_of_range, "etcdserver: too large lease TTL"};
    case RequestError::no_space:
      return {StatusCode::resource_exhausted, "etcdserver: mvcc: database space exceeded"};
    case RequestError::invalid_sort_option:
      return {StatusCode::invalid_argument, "etcdserver: invalid sort option"};
    case RequestError::not_capable:
      return {StatusCode::unavailable, "etcdserver: not capable"};
    case RequestError::corrupt:
      return {StatusCode::data_loss, "etcdserver: corrupt cluster"};
    case RequestError::void_in_term:
      return {StatusCode::unavailable, "etcdserver: leader changed"};
  }
  return {StatusCode::unknown, "etcdserver: unknown error"};
}

Status to_status(const raftkit::Error& error) {
  if (const auto request = request_error(error)) return to_status(*request);
  if (error == Errc::not_leader) return {StatusCode::failed_precondition, "etcdserver: not leader"};
  if (error == Errc::no_leader) return {StatusCode::unavailable, "etcdserver: no leader"};
  if (error == Errc::stopped) return {StatusCode::unavailable, "etcdserver: server stopped"};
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
