// What the layers below the sessions know of them.
#pragma once

#include <optional>
#include <string_view>

#include "raftkit/bytes.hpp"
#include "raftkit/membership.hpp"
#include "raftkit/result.hpp"

namespace raftkit::base {

/// Each session request begins with these bytes. C1 is in no text.
inline constexpr std::string_view kSessionRequestMagic = "\xC1rs";

/// The result of a command that sessions have skipped, because it is no session request. The
/// driver knows it by its address, so no result of a program can pass for it.
[[nodiscard]] const Bytes& skipped_result();

/// Returns whether the group uses sessions, as `member` has published it, or else as the others
/// have. Members before 0.8.0 publish nothing.
[[nodiscard]] std::optional<bool> published_sessions(const Membership& members, NodeId member);

/// The refusal of a state machine that has sessions although its data have none, or the reverse.
[[nodiscard]] Error differs_in_sessions(bool has_sessions);

/// Returns whether the group's state machine is typed, as `member` has published it, or else as the
/// others have.
[[nodiscard]] std::optional<bool> published_typed(const Membership& members, NodeId member);

/// The refusal of a typed state machine whose data are of one on bytes, or the reverse.
[[nodiscard]] Error differs_in_typing(bool is_typed);

}  // namespace raftkit::base
