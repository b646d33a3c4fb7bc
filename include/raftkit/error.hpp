// raftkit's error codes, and the class that pairs a code with a message.
//
// Tier: start.
#pragma once

#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>

#include <boost/system/error_code.hpp>

#include "raftkit/detail/printing.hpp"

namespace raftkit {

using boost::system::error_code;

/// Every error raftkit reports. A code exists only where some caller would act differently on it.
/// Values are stable: never reuse one.
///
/// Whether a failed call may have done its work depends on the call as well as on the code.
/// docs/reference/errors.md has the table.
///
/// An Errc converts to Boost's `error_code` and to `std::error_code`. `std::print` prints what it
/// means.
enum class Errc {
  // What became of a request.
  /// The call needs the leader, and this node is not the leader.
  not_leader = 1,
  /// This node knows no leader.
  no_leader = 2,
  /// The proposal was not committed and never will be.
  proposal_dropped = 3,
  /// The call may have taken effect, or may still do so. Repeat it only if that is harmless.
  commit_unknown = 4,
  /// The command exceeds the size limit of this node or of another member.
  command_too_large = 5,
  /// A queue or another bounded resource is at its limit.
  overloaded = 6,
  /// No answer came in time. After Node::async_request(), the peer may have done what was asked.
  timed_out = 7,
  /// This node has not seen the target of a transfer take over the leadership.
  transfer_aborted = 8,
  /// The node is stopping or has stopped.
  stopped = 9,
  /// The group has no such member.
  peer_not_found = 10,
  /// An argument of the call is invalid.
  invalid_argument = 11,
  /// An implementation of an interface, or a member's release, lacks the feature.
  not_supported = 12,
  /// The client's session has ended, so this copy of its command was not applied. If the client has
  /// sent the command before, through Session::async_forward(), that copy may have been applied.
  session_expired = 13,
  /// A member that the call needs lags behind, has no state yet, or does not answer.
  not_caught_up = 14,
  /// The member is a witness, which has no state and never leads: use a data member. As the failure
  /// of a node: it was started as a data member, but the group knows it as a witness.
  is_witness = 15,
  /// The command is newer than the group's level allows. See CommandVersions.
  level_too_low = 16,
  /// This replica's state is damaged or differs from the others (NodeStatus::health). Use another
  /// member.
  damaged = 17,
  /// StateMachine::answer_query() has returned an error of another category than raftkit's. The
  /// message has its text, category and value.
  query_refused = 18,
  /// ClientPortOptions::admit has refused the request of a client.
  permission_denied = 19,

  // Why a node cannot start or go on.
  storage_failed = 20,  ///< a write or sync failed: what is durable is unknown, the node is done
  state_machine_failed = 21,  ///< the embedder's state machine failed or threw
  invariant_violated = 22,    ///< a defect in raftkit; nothing more is written or sent
  corrupt_data = 23,          ///< durable data does not match its checksum or its neighbours
  out_of_space = 24,          ///< no room on the device, noticed before anything was written
  already_locked = 25,        ///< another process uses the directory
  io_error = 26,              ///< the operating system refused; the message names the file
  not_found = 27,             ///< a file, snapshot or record that should be there is not
  already_exists = 28,        ///< it is there already
  invalid_option = 29,        ///< a configuration value is refused; the message names the option
  address_unavailable = 30,   ///< an address cannot be bound: in use, or not on this host
  removed = 31,               ///< the other members have removed this one from the cluster

  // Reading the log.
  compacted = 40,    ///< the entries were compacted away
  unavailable = 41,  ///< the entries are not there yet

  // Why two nodes do not talk to each other.
  cluster_mismatch = 60,   ///< the other node belongs to another cluster
  member_mismatch = 61,    ///< the other node is not the member that was called
  store_mismatch = 62,     ///< same member ID, another data directory: wiped, or started twice
  protocol_mismatch = 63,  ///< no common protocol version
  malformed = 64,          ///< bytes that are not what they should be; the connection is closed
  message_too_large = 65,  ///< a frame over the limit
  peer_unreachable = 66,   ///< no connection, or it broke
  history_mismatch = 67,   ///< the other node has committed entries that this one lacks
  duplicate_member = 68,   ///< another process runs as this member, at the member's address
};

/// The category of `Errc`; its name is "raftkit".
[[nodiscard]] const boost::system::error_category& error_category() noexcept;

[[nodiscard]] error_code make_error_code(Errc code) noexcept;

/// An error code and the words that make it useful: which file, which option, which value.
/// The text is for people and may change; decide on the code, as `==` does. `std::print` and `<<`
/// print message(), unless the program has a formatter or an operator of its own.
class [[nodiscard]] Error {
 public:
  Error(Errc code)
      : code_(make_error_code(code)) {}    // NOLINT(google-explicit-constructor): as error_code
  Error(error_code code) : code_(code) {}  // NOLINT(google-explicit-constructor): as error_code
  Error(Errc code, std::string detail) : code_(make_error_code(code)), detail_(std::move(detail)) {}
  Error(error_code code, std::string detail) : code_(code), detail_(std::move(detail)) {}
  // Inline, these three would be in every move of a Result, and GCC would then warn that the value
  // may be uninitialized.
  Error(const Error& other);
  Error(Error&& other) noexcept;
  ~Error();
  Error& operator=(const Error& other) = default;
  Error& operator=(Error&& other) noexcept = default;

  [[nodiscard]] error_code code() const { return code_; }
  [[nodiscard]] const std::string& detail() const { return detail_; }
  /// The detail if there is one, else what the code means.
  [[nodiscard]] std::string message() const { return detail_.empty() ? code_.message() : detail_; }

  friend bool operator==(const Error& error, Errc code) {
    return error.code_ == make_error_code(code);
  }
  /// Compares the codes, unless the program has an operator of its own.
  template <std::same_as<Error> Same>
  friend bool operator==(const Same& one, const Same& other) {
    return one.code() == other.code();
  }

 private:
  error_code code_;
  std::string detail_;
};

template <>
struct detail::Printer<Error> {
  static std::string text_of(const Error& error) { return error.message(); }
};

}  // namespace raftkit

template <>
struct boost::system::is_error_code_enum<raftkit::Errc> : std::true_type {};

template <>
struct std::is_error_code_enum<raftkit::Errc> : std::true_type {};

template <std::same_as<raftkit::Errc> Code>
struct std::formatter<Code> : std::formatter<std::string_view> {
  auto format(Code code, auto& context) const {
    return std::formatter<std::string_view>::format(make_error_code(code).message(), context);
  }
};
