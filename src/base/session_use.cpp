#include "base/session_use.hpp"

namespace raftkit::base {

const Bytes& skipped_result() {
  static const Bytes result = Bytes::copy_of("\x08\x08");  // SessionStatus::malformed, encoded
  return result;
}

std::optional<bool> published_sessions(const Membership& members, NodeId member) {
  if (const Member* own = members.find(member); own != nullptr && own->settings.has_sessions)
    return own->settings.has_sessions;
  for (const Member& each : members.members) {
    if (each.settings.has_sessions) return each.settings.has_sessions;
  }
  return std::nullopt;
}

Error differs_in_sessions(bool has_sessions) {
  return {
      Errc::invalid_option,
      has_sessions
          ? "the data were written without sessions, but this state machine has them, and "
            "would skip the earlier commands. Nothing is lost: start the previous program. To "
            "add sessions, stop its clients, take a backup, and start a new cluster from it"
          : "the data were written with sessions, but this state machine has none, and would "
            "misread the commands. Nothing is lost: start the previous program. A state machine "
            "that wraps another must forward clock_of_sessions()"};
}

std::optional<bool> published_typed(const Membership& members, NodeId member) {
  std::optional<bool> found;
  for (const Member& each : members.members) {
    const bool has_published = each.store != StoreId{0} || each.settings.has_sessions;
    if (has_published && !each.is_witness && (!found || each.id == member))
      found = each.settings.is_typed;
  }
  return found;
}

Error differs_in_typing(bool is_typed) {
  return {Errc::invalid_option,
          std::string(is_typed ? "the data are those of a state machine on bytes, but this one is "
                                 "typed"
                               : "the data are those of a typed state machine, but this one works "
                                 "on bytes") +
              ". Nothing is lost: start the previous program. To change the interface, start a "
              "new cluster, and copy the data with commands"};
}

}  // namespace raftkit::base
