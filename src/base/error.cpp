#include "raftkit/error.hpp"

#include "raftkit/result.hpp"

namespace raftkit {

namespace {

const char* sentence(Errc code) {
  // A line per code.
  // clang-format off
  switch (code) {
    case Errc::not_leader: return "this node is not the leader";
    case Errc::no_leader: return "no leader is known";
    case Errc::proposal_dropped: return "the proposal was not appended and never will be";
    case Errc::commit_unknown: return "it is unknown whether the proposal commits";
    case Errc::command_too_large: return "the command is too large";
    case Errc::overloaded: return "a queue is full, retry later";
    case Errc::timed_out: return "timed out";
    case Errc::transfer_aborted: return "the leadership transfer was aborted";
    case Errc::stopped: return "the node is stopped";
    case Errc::peer_not_found: return "no such member";
    case Errc::invalid_argument: return "invalid argument";
    case Errc::not_supported: return "not supported";
    case Errc::session_expired: return "the session has expired";
    case Errc::not_caught_up: return "the learner has not caught up with the leader";
    case Errc::damaged: return "the state of this replica is damaged or differs from the others; use another member";
    case Errc::query_refused: return "the state machine has refused the query";
    case Errc::permission_denied: return "the program does not permit this client's request";
    case Errc::level_too_low: return "the command is newer than the group's level; upgrade all members, and end any hold of the level";
    case Errc::is_witness: return "the member is a witness, which holds no data and never leads; use a data member";
    case Errc::storage_failed: return "the log store failed; restart the node";
    case Errc::state_machine_failed: return "the state machine failed";
    case Errc::invariant_violated: return "a protocol invariant was violated; this is a defect in raftkit";
    case Errc::corrupt_data: return "stored data are damaged";
    case Errc::out_of_space: return "no space left on the device, or no file descriptor";
    case Errc::already_locked: return "in use by another process";
    case Errc::io_error: return "input/output error";
    case Errc::not_found: return "not found";
    case Errc::already_exists: return "already exists";
    case Errc::invalid_option: return "invalid option";
    case Errc::address_unavailable: return "cannot listen on the address";
    case Errc::removed: return "this member was removed from the cluster";
    case Errc::compacted: return "the entries were compacted away";
    case Errc::unavailable: return "the entries are not available yet";
    case Errc::cluster_mismatch: return "cluster ID mismatch";
    case Errc::member_mismatch: return "member ID mismatch";
    case Errc::store_mismatch: return "the member's data directory is not the one that the cluster has recorded";
    case Errc::protocol_mismatch: return "no common protocol version";
    case Errc::malformed: return "malformed data";
    case Errc::message_too_large: return "the message is too large";
    case Errc::peer_unreachable: return "the peer cannot be reached";
    case Errc::history_mismatch: return "the members have committed different entries";
    case Errc::duplicate_member: return "another process runs as this member";
  }
  // clang-format on
  return "unknown raftkit error";
}

// Boost 1.74 declares the base's destructor protected and not virtual; nobody deletes a category.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"
class Category final : public boost::system::error_category {
 public:
  /// Without an ID, the copies in two shared libraries would be different categories.
  constexpr Category() : boost::system::error_category(0x72616674'6b69741dULL) {}

  const char* name() const noexcept override { return "raftkit"; }
  std::string message(int value) const override { return sentence(static_cast<Errc>(value)); }
};
#pragma GCC diagnostic pop

}  // namespace

const boost::system::error_category& error_category() noexcept {
  static const Category category;
  return category;
}

error_code make_error_code(Errc code) noexcept {
  return {static_cast<int>(code), error_category()};
}

Error::Error(const Error& other) = default;
Error::Error(Error&& other) noexcept = default;
Error::~Error() = default;

void detail::throw_missing_value(const Error& error) {
  throw std::bad_expected_access(error);
}

void detail::throw_missing_error() {
  throw_missing_value({Errc::invariant_violated, "error() was called on a Result with a value"});
}

Error& detail::empty_error() {
  thread_local Error empty{error_code()};
  return empty;
}

}  // namespace raftkit
