// How a founder makes sure that the others found the same group, and that it is not founded twice.
#pragma once

#include <cstdint>
#include <vector>

#include "hub/context.hpp"
#include "hub/peers.hpp"

namespace raftkit::hub {

class HostedReplica;

/// Single nodes check each other when they connect. Replicas share their hosts' connection, so they
/// do it with notices. Owner: replica.
class Founding {
 public:
  Founding(Context& context, HostedReplica& replica) : context_(context), replica_(replica) {}

  void start();
  void tick();
  void ask_for_welcome(NodeId peer);
  /// `sender` has shown that it has the same founders.
  void accept(NodeId sender) { of(sender).is_accepted = true; }
  void on_welcome(NodeId sender);
  void report_rival(NodeId rival);
  /// `host` has sent something for `other`, which is another member of this group on this host.
  void on_called_as(NodeId other, NodeId host);
  /// Returns true if an early campaign must wait. It then begins when the others have answered.
  [[nodiscard]] bool maybe_postpone_campaign();

  /// Returns whether `sender` must show that it has the same founders before its messages count.
  [[nodiscard]] bool is_unchecked(NodeId sender);
  [[nodiscard]] bool awaits_welcome(const Peer& peer);

 private:
  struct Introduction {
    NodeId member;
    std::uint64_t next_attempt = 0;  // in ticks
    bool is_accepted = false;        // It has the same founders.
    bool has_welcomed = false;       // It does not know this replica by another data directory.
    bool is_rival = false;           // It has other founders, and that was reported.
  };

  [[nodiscard]] bool is_founder() const;
  /// The result is valid until the next call.
  [[nodiscard]] Introduction& of(NodeId member);

  Context& context_;
  HostedReplica& replica_;
  std::vector<Introduction> introductions_;
  Term first_term_;  // of this run
  bool is_campaign_postponed_ = false;
};

}  // namespace raftkit::hub
