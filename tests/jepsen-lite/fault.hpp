// The faults that --faults injects into a cluster.
// Each member then runs in its own network namespace, whose packets jepsen-lite forwards itself,
// and its disk is mounted in a mount namespace. Nothing on the machine changes, and all of it is
// removed when the program exits.
//
// * partition: one member is cut off, or the leader; two halves, also with one member in both; only
//   one direction (root)
// * loss: 3 to 32 % of the packets are lost, those of clients, too (root)
// * delay: packets take 10 to 309 ms longer (root)
// * reset: 1 to 50 of 1000 TCP segments end their connection (root)
// * bandwidth: links carry 2 to 16 Mbit/s (root)
// * firewall: the peer connections to one member, or those from it, are blocked (root)
// * slow-log: each write of log output takes 1 to 4 s, on all members
// * pause: SIGSTOP, and later SIGCONT
// * kill: SIGKILL, and later a new start
// * slow-disk: each sync takes 20 to 1519 ms longer
// * hanging-disk: no sync returns until the fault ends; the leader's disk the first time, and often
// * full-disk: a file takes all the room on the member's disk, and is removed later (root,
//   e2fsprogs, loop devices)
// * power: the disk loses what was not synced, and the process is killed (the same)
// * clock: the time of day jumps by up to two hours, and later back (root, libfaketime)
// * members: a member is removed, and a new one without data is added at its address
// * late-member: the same, as a voter or a learner, but the new one starts only when the fault ends
// * certificates: members, which speak TLS with each other then, get new certificates, some that
//   others do not trust, or another authority; connections are reset, so that new ones use them
//   (without root they are not reset)
// * site: with --witness only, and never together with another fault. While both sites are in step,
//   the leader's site, the other site or the witness is killed, loses power, freezes or is cut off,
//   or the link between the sites fails. Writes must resume, and a lease and a watch must survive.
//   Sometimes the remaining site restarts too (root, e2fsprogs, loop devices)
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "jepsen-lite/cluster.hpp"
#include "jepsen-lite/machines.hpp"

namespace raftkit::jepsen {

using Random = std::mt19937_64;

class Fault {
 public:
  Fault() = default;
  Fault(const Fault&) = delete;
  Fault& operator=(const Fault&) = delete;
  Fault(Fault&&) = delete;
  Fault& operator=(Fault&&) = delete;
  virtual ~Fault() = default;

  /// Chooses by `random` alone what to do, so that a seed repeats it. Returns it in words.
  virtual std::string begin(Random& random) = 0;
  /// Puts everything right again, but does not wait until the members serve.
  virtual void end() = 0;
  /// What has to wait until all faults of the round have ended.
  virtual void clean_up() {}

  /// Between begin() and end(): the members that need not serve. The others must, if they are a
  /// majority. Empty: this fault may disturb any member.
  [[nodiscard]] virtual std::optional<std::vector<std::size_t>> impaired() const {
    return std::nullopt;
  }
  /// After the last round: prints what the fault has measured. Returns whether that is acceptable.
  [[nodiscard]] virtual bool report() const { return true; }
};

/// What faults have to do with. All of it outlives them.
struct Scene {
  Cluster& cluster;
  Machines& machines;
  /// The longest time for which the loss of a site may stop writes; empty: it is only printed.
  std::optional<std::chrono::milliseconds> longest_gap = {};
};

/// The kind of fault, and what it needs. One at most of those that are `exclusive` happens at a
/// time: they decide whether a process runs.
struct FaultKind {
  const char* name = "";
  Equipment equipment = Equipment::none;
  bool is_exclusive = false;
  std::unique_ptr<Fault> (*make)(Scene scene) = nullptr;
  /// It needs a cluster with a witness, and a round without other faults.
  bool is_about_sites = false;
};

/// In the order in which those of one moment begin.
const std::vector<FaultKind>& fault_kinds();

/// The leader, one member, some, or all of them; in any order.
[[nodiscard]] std::vector<std::size_t> choose_members(Cluster& cluster, Random& random);
[[nodiscard]] std::string names_of(const std::vector<std::size_t>& members);

std::unique_ptr<Fault> make_partition(Scene scene);
std::unique_ptr<Fault> make_loss(Scene scene);
std::unique_ptr<Fault> make_delay(Scene scene);
std::unique_ptr<Fault> make_reset(Scene scene);
std::unique_ptr<Fault> make_bandwidth(Scene scene);
std::unique_ptr<Fault> make_firewall(Scene scene);
std::unique_ptr<Fault> make_slow_log(Scene scene);
std::unique_ptr<Fault> make_pause(Scene scene);
std::unique_ptr<Fault> make_kill(Scene scene);
std::unique_ptr<Fault> make_slow_disk(Scene scene);
std::unique_ptr<Fault> make_hanging_disk(Scene scene);
std::unique_ptr<Fault> make_full_disk(Scene scene);
std::unique_ptr<Fault> make_power_cut(Scene scene);
std::unique_ptr<Fault> make_clock_jump(Scene scene);
std::unique_ptr<Fault> make_replacement(Scene scene);
std::unique_ptr<Fault> make_late_member(Scene scene);
std::unique_ptr<Fault> make_new_certificates(Scene scene);
std::unique_ptr<Fault> make_site_loss(Scene scene);

}  // namespace raftkit::jepsen
