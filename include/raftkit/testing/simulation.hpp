// A whole cluster in one thread, in virtual time, under faults: every run follows from its seed.
//
// Tier: start.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/bytes.hpp"
#include "raftkit/disk.hpp"
#include "raftkit/sessions.hpp"
#include "raftkit/state_machine.hpp"
#include "raftkit/types.hpp"

namespace raftkit::detail {
struct MachineType;
}

namespace raftkit::testing {

/// What can go wrong. Most of it lasts for a while; `corrupt`, `reset`, `clock`, `transfer`,
/// `join`, `remove`, `demote`, `replay`, `oversize`, `wipe`, `garble`, `broken_disk`, `full_disk`
/// and `failed_sync` happen once. What happens to disks, except that they are slow, hang or are
/// lost, does nothing to stores in memory, which three quarters of the seeds have; the others have
/// the production stores, as hosts always do.
enum class SimFault : std::uint8_t {
  split,           ///< two halves that do not hear each other
  isolate_leader,  ///< the leader hears nobody, and nobody hears it
  mute,            ///< one node is not heard by another
  deafen,          ///< one node hears nobody, and all hear it
  bridge,          ///< two halves that both reach one node, and not each other
  slow_path,       ///< up to a second and a half on one way
  corrupt,         ///< a bit of what is sent next is turned over
  reset,           ///< the connections between two nodes break
  kill,            ///< kill -9, and a restart
  kill_leader,     ///< the same, of whoever leads
  kill_all,        ///< the same, of everybody at once
  power_cut,       ///< as kill, and nobody is told
  kill_amid,       ///< as kill, of whoever is next in the middle of writing or reading something
  stop,            ///< in good order, and a restart
  pause,           ///< SIGSTOP
  pause_leader,    ///< the same, of whoever leads
  slow_disk,       ///< each write takes up to a second and a half
  hung_disk,       ///< no write returns
  broken_disk,     ///< writes and syncs fail, until the process, which must give up, starts again
  full_disk,       ///< the same for want of room
  clock,           ///< runs up to a tenth too fast or too slow from now on
  transfer,        ///< leadership is to go to somebody else
  join,            ///< a new node becomes a voter, or a learner, perhaps in place of another one
  remove,          ///< a voter is removed, if there are more than three
  demote,          ///< a voter becomes a learner, if there are more than three
  ring,            ///< each member hears only two others, if there are more than three
  flap,            ///< a path breaks and heals every 50 to 500 ms, one way or both
  replay,          ///< what was sent before on a path comes again, perhaps after a new handshake
  oversize,        ///< a frame announces a message over the limit, of up to 4 GiB
  wipe,            ///< a voter's disk is lost, it starts with an empty one, and is replaced
  duplicate,       ///< elsewhere another process starts with a voter's ID and an empty disk
  garble,          ///< a bit of the next part of a snapshot on its way is turned over
  rot,             ///< kill, and bits are turned over in what a node has on its disk
  lost_write,      ///< kill, and a sector still holds what it held before
  misdirected,     ///< kill, and a sector holds what another one holds
  truncated,       ///< kill, and a file ends too early, or a sector holds zeros
  unreadable,      ///< kill, and a sector cannot be read
  failed_sync,     ///< one fails, and what it should have made durable is lost
  hung_leader,     ///< the leader's log writes (even `b`) or its state machine (odd) do not return
  /// No fault: the plan waits, and the faults of this moment stay, until each group with a healthy
  /// quorum has committed. docs/testing.md states the conditions and the time limit.
  check_progress,
  cut_link,         ///< two nodes do not hear each other
  deafen_leader,    ///< the leader hears nobody, and all hear it
  thin_link,        ///< the paths to a node (even `b`) or from it (odd) carry 50 to 400 KB/s
  crawling_disk,    ///< writes take over an election timeout; with even `b`, the leader's
  block_group,      ///< all state machines of a group (even `b`), or one, do not return
  join_while_away,  ///< a member comes back to a leader that it has never heard of
  stale_log,  ///< a leader that is cut off appends many entries, and returns as its successor dies
  /// A single Node restarts as a host. It needs SimulationOptions::groups.
  upgrade,
  /// A replica is destroyed; with odd `b`, the notices of that are lost. It needs
  /// SimulationOptions::groups.
  end_group,
  /// A replica stops in good order, and its host goes on. It needs SimulationOptions::groups.
  stop_group,
  /// A host's next notices are lost. It needs SimulationOptions::groups.
  lose_notices,
  /// A built-in state machine throws. It needs SimulationOptions::groups.
  failed_apply,
  /// A replica writes entries that do not continue its log. It needs SimulationOptions::groups.
  bad_batch,
  /// Site `a` loses power, is killed or is cut off, as `b` says. It needs
  /// SimulationOptions::witness.
  lose_site,
  /// A data site is lost, and then the other one restarts. It needs SimulationOptions::witness.
  lose_last_site,
  /// The data sites reach the witness, but not each other. It needs SimulationOptions::witness.
  cut_sites,
  /// The disks of a data site hang, and are slow while it catches up. It needs
  /// SimulationOptions::witness.
  slow_site,
  /// A data site is lost, and the other one changes the members. It needs
  /// SimulationOptions::witness.
  change_alone,
  /// A change that the rules of witnesses forbid, or a write to a witness. It needs
  /// SimulationOptions::witness.
  bad_request,
  /// A machine is upgraded, or rolled back while the level is held. It needs
  /// SimulationOptions::previous_release.
  switch_release,
  /// The level may rise, and every machine that restarts is upgraded. It needs
  /// SimulationOptions::previous_release.
  end_hold,
  /// A state fails its checksums. It needs SimulationOptions::damage.
  spoil_state,
  /// A state on disk, or the snapshot of one in memory, is deleted. It needs
  /// SimulationOptions::damage.
  lose_state,
  /// A state changes unnoticed, which only a digest shows. It needs SimulationOptions::damage.
  diverge,
  /// A voter moves to another host, or the group gains one; some moves are called off. It needs
  /// SimulationOptions::owned.
  move,
  /// Earlier invitations, inquiries and dismissals arrive again. It needs SimulationOptions::owned.
  late_notice,
  /// restore() of the built-in state machines throws on one machine. It needs
  /// SimulationOptions::unequal.
  failed_restore,
  /// A machine is killed, and a sector of its log is damaged or becomes unreadable. It needs
  /// SimulationOptions::damage.
  spoil_log,
  // The following ones need SimulationOptions::placed.
  add_host,         ///< a new host joins, into the emptiest zone (even `b`) or into any
  retire_host,      ///< a host is retired, and then perhaps replaced
  lose_host,        ///< a host dies for longer than `replace_after`, or with even `b` for good
  lose_zone,        ///< the same, of all hosts in one zone
  lose_list,        ///< all replicas of the list of hosts stop
  add_group,        ///< the operator adds a group
  pause_placement,  ///< the operator pauses the moves, once in a run
  cordon,  ///< two operators cordon a host or its zone each, and stop what the cluster lets them
};
/// The number of values of SimFault.
inline constexpr std::size_t kSimFaults = 76;

[[nodiscard]] std::string_view to_string(SimFault fault);

/// One thing that goes wrong. The numbers choose among what there is then, e.g. a node.
struct SimFaultStep {
  std::chrono::milliseconds at{0};
  SimFault fault = SimFault::split;
  std::uint32_t a = 0;
  std::uint32_t b = 0;
  std::chrono::milliseconds lasts{0};
  /// The group whose leader, replica or members the fault affects.
  std::uint32_t group = 0;
};
using SimFaultPlan = std::vector<SimFaultStep>;  ///< ascending by time

using raftkit::operator<<;

/// Whether the plan of this seed cuts paths one after the other, and does nothing else. Every
/// sixteenth does: it shows whether leaders stay.
[[nodiscard]] constexpr bool cuts_paths_in_turn(std::uint64_t seed) {
  return seed % 16 == 13;
}

/// What a simulated member gives to its state machine at each start.
struct SimMember {
  /// The ID of the member.
  NodeId id;
  /// The member's own disk, which outlives the state machine. Every crash and stop of the member
  /// is a power cut: writes and names that were not synced may be lost, in part and in any order.
  /// Writes fail while the state machine's destructor runs.
  storage::Disk& disk;
  std::string directory;  ///< An existing directory on `disk` for the state machine's files.
  bool is_new = false;    ///< This is the member's first start, and the directory is empty.
  /// The clock to pass to SessionStateMachine or StoredSessions. It runs in simulated time.
  std::shared_ptr<ClusterClock> clock = {};
  /// The member's group. Members of different groups may have the same ID.
  GroupId group = {};

  /// Returns the argument for a state machine that is made as launch() makes it.
  [[nodiscard]] StateMachineHome home() const { return {directory, is_new, &disk, clock}; }
};

/// What a simulated client has learned about one of its commands.
struct SimAnswer {
  /// What has become of a command.
  enum class Outcome : std::uint8_t {
    /// The command was applied.
    applied,
    refused,  ///< The command was not applied and never will be.
    unknown,  ///< The command may have been applied, or may be applied later.
  };
  /// The number of the client within its group.
  std::size_t client = 0;
  std::uint64_t number = 0;  ///< The argument of SimulationOptions::command.
  /// Whether the command was applied, was refused, or has an unknown outcome.
  Outcome outcome = Outcome::applied;
  Index index = {};   ///< Where the command was applied; 0 for the other outcomes.
  Bytes result = {};  ///< The state machine's result, without the envelope of a session.
  /// The client's group. Each group has its own clients, and its own indexes.
  GroupId group = {};
  /// The true times at which the client began the command and at which it finished. A member's
  /// clock may run up to a tenth faster or slower.
  std::chrono::nanoseconds began{0};
  std::chrono::nanoseconds ended{0};  ///< See `began`.
};

/// A command that a simulated client is about to begin.
struct SimCall {
  std::uint64_t number = 0;  ///< as for SimulationOptions::command
  /// The group that gets the command.
  GroupId group = {};
  /// The number of the client within its group. It is empty for the simulator's own commands.
  std::optional<std::size_t> client = {};
  /// What the client has learned about its previous command, if it had one.
  std::optional<SimAnswer> previous = {};
};

/// A linearizable read that a simulated client has completed.
struct SimRead {
  /// The number of the client within its group.
  std::size_t client = 0;
  std::uint64_t number = 0;  ///< The argument of SimulationOptions::read.
  /// The member's applied index. The result must include exactly the commands up to this index.
  Index index = {};
  /// What SimulationOptions::read has returned.
  Bytes result = {};
  /// The client's group.
  GroupId group = {};
  /// The true times at which the client began the read and at which it finished. A member's clock
  /// may run up to a tenth faster or slower.
  std::chrono::nanoseconds began{0};
  std::chrono::nanoseconds ended{0};  ///< See `began`.
};

/// The verdict of an embedder's check: a description of what is wrong, or nullopt.
using SimComplaint = std::optional<std::string>;

struct SimulationOptions {
  /// Of everything that the other options leave open: timings, tuning of the nodes, the workload.
  std::uint64_t seed = 0;
  /// The number of machines at the beginning, from 1 to 9. Without `groups`, all of them vote.
  std::size_t nodes = 3;
  /// Of the faults. After it everything heals, or with odd seeds everything but a few voters that
  /// stay dead, mute or deaf, and the cluster must come to itself again. The run ends when each
  /// client has had 50 answers per minute of it on average.
  std::chrono::milliseconds duration{60'000};
  /// The faults of the run. Without a value, make_fault_plan() draws them for these options.
  std::optional<SimFaultPlan> faults = std::nullopt;
  /// The number of clients of each group.
  std::size_t clients = 4;

  /// Makes a node's state machine, at every start of the node. None: lists of numbers, whose every
  /// answer and state is checked against what was committed. Of others it is checked that all nodes
  /// answer each command alike, whether they applied all commands before it or began with a
  /// snapshot; an on-disk one must keep its content, by node, outside of the object.
  std::function<std::unique_ptr<StateMachine>(NodeId)> state_machine = {};
  /// Makes a command for it from a number that counts up, of at most a few MiB. Required with
  /// `state_machine`.
  std::function<Bytes(std::uint64_t)> command = {};

  /// Stop after so many events. For looking at a run up to what went wrong.
  std::optional<std::uint64_t> until_event = std::nullopt;
  std::ostream* trace = nullptr;  ///< a line per event; null: none

  /// Gets the history of the run at its end, as JSON Lines (docs/testing.md has the format): what
  /// each client asked, when, and what it was told; faults, leaders, and which nodes were up. Of
  /// an embedder's state machine the number of each command is recorded, and the index at which it
  /// was applied, but neither its bytes nor the answer, and no reads. With `back_up_and_restore` it
  /// is the first cluster's history, unless the second cluster fails. Null: none.
  std::ostream* history = nullptr;
  /// Gets the same as one HTML page at its end, for looking at it in a browser. Null: none.
  std::ostream* page = nullptr;
  /// The command that repeats this run, for people who read the history or the page; the caller
  /// alone knows it.
  std::string reproduce = {};

  /// How many operations all clients together begin in a simulated second, from 1 to 1,000,000; a
  /// client that waits for an answer longer than its share begins the next one when it has it, and
  /// after the faults they make up for what is missing.
  /// None: clients pause as the seed says, most often for some tens of milliseconds.
  std::optional<std::uint64_t> operations_per_second = std::nullopt;

  /// An alternative to `state_machine` whose factory also gets a disk and a clock.
  std::function<std::unique_ptr<StateMachine>(const SimMember&)> member_state_machine = {};
  /// Makes SimMember::directory a real temporary directory, for a store that opens its own files,
  /// such as SQLite. A crash leaves the files either as they are, or as they were when the factory,
  /// async_sync() or a restore last completed. The simulator cannot see a missing fsync there. The
  /// store must not write from other threads.
  bool real_files = false;

  /// Each client opens a session, wraps its commands in SessionRequests and retries each one until
  /// it is answered or the session expires. The state machine must use SessionStateMachine or
  /// StoredSessions. The simulator checks that no retry is applied again or answered differently.
  bool sessions = false;
  /// Called once for each command of a client, when the client has finished with it. The simulator
  /// also proposes commands of its own, with numbers from 2^40 on, and does not report those.
  std::function<SimComplaint(const SimAnswer&)> check_answer = {};

  /// Queries a member's state machine, after the member has confirmed a linearizable read. The
  /// result may depend only on the state and the number. At the end of the run the simulator
  /// replays the log on a new state machine, which must give the same result at the same index.
  std::function<Bytes(StateMachine&, std::uint64_t)> read = {};
  /// Called with the result of each `read`.
  std::function<SimComplaint(const SimRead&)> check_read = {};

  /// At the end of the run, all members must have the same state as a new state machine that has
  /// replayed the log. Setting `digest` or `back_up_and_restore` also turns this check on.
  bool compare_states = false;
  /// Describes a state, for comparing it with others. The default is the bytes of capture().
  std::function<std::string(StateMachine&)> digest = {};

  /// Captures one member's state at a random moment. After the run, a second cluster with new
  /// member IDs starts from that backup, is joined by two members, and runs under the same faults
  /// and checks. The restored state must equal the state at the backup's index.
  bool back_up_and_restore = false;
  /// Called before the second cluster starts, with the backup's index. Commands that the first
  /// cluster applied after that index are lost. The numbers of commands and reads are not reused.
  std::function<void(Index)> on_restore = {};

  /// The number of groups. With 1 to 16, each machine is a Host, and the seed spreads so many
  /// groups over them. The first groups are the busiest. Group 0 is the one that is backed up and
  /// restored. The history and the page show the group that failed, or else group 0. With 0, each
  /// machine is a single Node.
  std::size_t groups = 0;
  /// One machine runs only witnesses, and the others stand in two sites. `nodes` must be odd and at
  /// least 3. The simulator makes no state machine for a witness.
  bool witness = false;
  /// Makes the state machine of the program's previous release; needs `member_state_machine`. All
  /// machines begin with it. In the first half of the run they are upgraded and rolled back, while
  /// the level is held at that release's version. In the second half the hold ends and all are
  /// upgraded. Clients send all commands to both releases.
  std::function<std::unique_ptr<StateMachine>(const SimMember&)> previous_release = {};
  /// Damages one replica of a group at a time, often with a kill soon afterwards, and requires its
  /// repair. Disks are not lost then. Only for the built-in state machine, without a restore.
  bool damage = false;
  /// The hosts own their replicas (HostParts::state_machine), so they start and erase them by
  /// themselves, and the operator calls Node::async_move_replica(). Needs `groups`.
  bool owned = false;
  /// The machines have different timeouts, leases and size limits, and draw them anew at each
  /// start. Some links take 150 ms, and some members join with a wrong `bootstrap`. With the
  /// built-in state machine, and unless `owned` or `damage` is set, most runs end with disks that
  /// return to older images, are wiped or are cloned. No two members may then serve different
  /// histories.
  bool unequal = false;
  /// The hosts have PlacementOptions, so they found and move the groups by themselves, and clients
  /// call any host. Needs `owned`, and excludes `witness`.
  bool placed = false;

  /// Each group has a further client for each of these questions, which watches the result of
  /// StateMachine::answer_query(). When the commands have ended, it must know the final result.
  std::vector<Bytes> watches = {};
  /// Called with each result of a watch. SimRead::number is the question's position in `watches`,
  /// and SimRead::index is 0.
  std::function<SimComplaint(const SimRead&)> check_watch = {};

  /// An alternative to `command` that knows the group and the client's previous answer.
  std::function<Bytes(const SimCall&)> client_command = {};

  /// What the simulator knows of a typed machine.
  struct Typed {
    const raftkit::detail::MachineType* machine =
        nullptr;  ///< It is null for a state machine on bytes.
    const raftkit::detail::MachineType* previous = nullptr;  ///< That of `previous_release`.
    /// Makes the question of a read, whose answer `check_read` gets behind the byte `a`.
    std::function<Bytes(std::uint64_t)> question = {};
  };
  /// Only Simulation sets it. With `placed`, every second client is then outside the cluster, and
  /// runs the code of raftkit::connect() against that of the client port.
  Typed typed = {};
};

/// Returns a random plan of the faults that fit the options' groups and witness. The seed decides
/// which faults it has, how often and for how long.
[[nodiscard]] SimFaultPlan make_fault_plan(const SimulationOptions& options);

/// Rare situations that a run may get into, e.g. "leader: two at once": what a test that means to
/// cover everything should have seen.
[[nodiscard]] std::span<const std::string_view> simulation_marks();

/// What became of it.
struct SimulationReport {
  /// The first violation of safety or of convergence, most often after the name of the property;
  /// none: the run has passed.
  std::optional<std::string> failure;
  std::uint64_t events = 0;
  std::uint64_t trace_hash = 0;  ///< equal for equal runs
  std::chrono::milliseconds simulated{0};
  std::uint64_t appended = 0;  ///< proposals that were answered with their result
  std::uint64_t read = 0;
  std::uint64_t refused = 0;      ///< certainly never applied
  std::uint64_t unknown = 0;      ///< may have been applied
  std::uint64_t terms = 0;        ///< the newest one
  std::uint64_t faults = 0;       ///< that found something to do
  std::uint64_t fault_kinds = 0;  ///< how many kinds these are of
  /// How often each of simulation_marks() happened.
  std::vector<std::uint64_t> marks = {};
  /// Lists whose history was too much for the search; the other checks covered them.
  bool is_history_complete = true;
  std::uint64_t replayed = 0;  ///< retries in a session that were answered as the first copy was
  /// Whether more disks were damaged than a cluster is made for: then it may have stopped, and the
  /// run ended with the faults.
  bool has_left_model = false;
  std::uint64_t expired = 0;  ///< sessions that were forgotten while their client used them
  /// The index of the backup that a second cluster started from. The counts above then cover both
  /// clusters.
  std::optional<Index> restored_from = std::nullopt;
  /// How often a group had to commit while a fault lasted.
  std::uint64_t progress_checks = 0;
  /// For how long each loss of a site stopped the writes of a group that was in step.
  std::vector<std::chrono::milliseconds> write_gaps = {};
  /// Whether `failure` says only that the cluster has not recovered or answered. Otherwise it is a
  /// violation of safety.
  bool has_failed_to_converge = false;
  /// The budgets that the run has missed: a late answer, a needless election, an uneven balance.
  /// They are no failure. More than 1 % of many runs should not miss any.
  std::vector<std::string> missed_budgets = {};
};

/// Runs the cluster: the production runtime, hub, driver, core, stores and links on simulated
/// threads, sockets, disks and clocks. Checked wherever it could break: one leader per term, one
/// vote per term, log matching, leader completeness, the commit rule, state machine safety, nothing
/// promised that is not durable, equal answers everywhere; of the built-in clients:
/// linearizability, nothing applied that was refused, nothing applied twice, in some runs although
/// clients propose until they are answered (then they have sessions); after the faults: a leader, a
/// commit and an answer to everybody, the timed commands that are due, and equal states. With even
/// seeds and a random plan, or a plan that has `hung_leader`, the leader then hangs once more, and
/// the other members must go on serving.
///
/// Deterministic, as long as the state machine is. What that throws becomes
/// the failure. Blocks; no threads: `async_sync` must complete on the thread that calls it.
///
///     testing::SimulationOptions options;
///     options.state_machine = [](NodeId) { return std::make_unique<Counter>(); };
///     options.command = [](std::uint64_t) { return Bytes::copy_of("add 2"); };
///     if (const auto run = testing::simulate(options); run.failure) std::cerr << *run.failure;
[[nodiscard]] SimulationReport simulate(const SimulationOptions& options);

}  // namespace raftkit::testing

/// `<<` prints a step in the form "at 1200 ms: split(3, 5) for 800 ms", followed by " in group 2"
/// unless the group is 0.
template <>
struct raftkit::detail::Printer<raftkit::testing::SimFaultStep> {
  static std::string text_of(const testing::SimFaultStep& step);
};
