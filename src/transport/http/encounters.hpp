// What a handshake says about the caller's history, and what follows if the callee has another one.
#pragma once

#include <utility>
#include <vector>

#include "base/heritage.hpp"
#include "transport/http/handshake.hpp"

namespace raftkit::transport {

/// Carries out the rules H6 and H7 of docs/protocol.md. It does no I/O. In all its functions,
/// `members` may be null. Owner: the transport's executor.
class Encounters {
 public:
  enum class Outcome : std::uint8_t {
    none,    ///< The handshake goes on as usual.
    ignore,  ///< The caller only looks for an empty lone founder.
    stop_caller,
    stop_callee,
    stop_both,
  };

  explicit Encounters(base::Heritage heritage = {}) : heritage_(std::move(heritage)) {}
  void set_port(base::StandingPort& port) { port_ = &port; }

  /// Adds this node's history to a call of its own.
  void introduce(Hello& hello, const MembershipPtr& members) const;
  /// Carries judge() out. Errors: history_mismatch, which is a verdict for the caller · stopped.
  [[nodiscard]] Result<void> admit(const Hello& hello,
                                   const LocalIdentity& self,
                                   const MembershipPtr& members) const;

  [[nodiscard]] Outcome judge(const Hello& hello,
                              const LocalIdentity& self,
                              const MembershipPtr& members) const;
  /// Returns the lone founders that a member must call, because no member has their address.
  [[nodiscard]] std::vector<PeerAddress> absent_founders(NodeId self,
                                                         const MembershipPtr& members) const;
  [[nodiscard]] const base::Heritage& heritage() const { return heritage_; }

 private:
  [[nodiscard]] base::Standing standing() const;
  [[nodiscard]] bool is_replaced(const Hello& hello) const;
  /// Returns whether the caller serves a related history, and this one has been serving too.
  [[nodiscard]] bool have_both_served(const Hello& hello,
                                      const LocalIdentity& self,
                                      const MembershipPtr& members) const;

  base::Heritage heritage_;
  base::StandingPort* port_ = nullptr;
};

}  // namespace raftkit::transport
