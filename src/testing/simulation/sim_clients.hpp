// Clients of a simulated cluster: each does one thing at a time, and remembers what it was told.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raftkit/sessions.hpp"
#include "raftkit/testing/simulation.hpp"

#include "testing/history/list_model.hpp"
#include "testing/simulation/checks/sim_watchers.hpp"
#include "testing/simulation/hosts/sim_host.hpp"
#include "testing/simulation/operator/sim_backup.hpp"
#include "testing/simulation/sim_history.hpp"

namespace raftkit::testing {

class SimOutsider;

/// The clients of one group. Owner: the simulation.
class SimClients {
 public:
  struct Counts {
    std::uint64_t appended = 0;
    std::uint64_t read = 0;
    std::uint64_t refused = 0;
    std::uint64_t unknown = 0;
    std::uint64_t replayed = 0;
    std::uint64_t expired = 0;  ///< sessions
  };
  SimClients(SimWorld& world, SimGroup& group);

  void start();
  /// No new operations.
  void stop() {
    is_stopped_ = true;
    watchers_.set_resting(true);
  }
  /// From now on they pause as if there was no interval.
  void forget_interval() { interval_.reset(); }
  /// Its process has ended: whoever waits for it will never hear.
  void node_crashed(NodeId node);
  /// What the clients call there has stopped in good order, so nobody may still be waiting for it.
  void require_answers_from(NodeId host) const;

  [[nodiscard]] SimWatchers& watchers() { return watchers_; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  [[nodiscard]] std::size_t pending() const { return pending_.size(); }

  /// The whole history against the model. False: some list was too much for the search.
  bool check_history() const;
  /// Tells the history of those that are not answered yet; the run is over.
  void record_pending() const;

 private:
  struct Pending {
    std::size_t client = 0;
    NodeId node;
    Index seen;  // by anybody, when it began
    Term term;   // of the node that was asked, then
    bool asks_leader = false;
    ListOperation operation;

    // In a session:
    std::uint64_t sequence = 0;  // 0: in none, or there is none yet
    std::uint64_t attempts = 0;
    std::uint64_t unanswered = 0;  // attempts
    bool may_be_applied = false;
    Bytes command;  // The embedder's command, which every attempt repeats.
  };
  /// What a client knows of its session.
  struct Session {
    std::optional<SessionId> id;
    std::uint64_t next_sequence = 1;
    bool acknowledges_all = false;
  };
  /// One copy of a command.
  struct Attempt {
    std::uint64_t operation = 0;
    std::uint64_t number = 0;
    SessionId session;
  };

  void plan_next(std::size_t client);
  [[nodiscard]] SimTime pause(std::size_t client);
  void begin(std::size_t client);
  [[nodiscard]] bool draws_read();
  /// Draws the client's next operation, and returns its number.
  std::uint64_t add_pending(std::size_t client, NodeId node, bool reads);
  [[nodiscard]] Bytes make_command(std::uint64_t id) const;
  void give_up_later(std::uint64_t id);
  void begin_routed(std::size_t client);
  void begin_outside(std::size_t client);
  void judge_read(const SimRead& read, NodeId node) const;
  /// Fetches the group's state as a backup does, which must have all that clients were told of.
  void check_backup(placement::Placement& layer);
  void propose(std::uint64_t id, SimReplica& node, std::uint64_t number);
  void read(std::uint64_t id, SimReplica& node);
  void look(std::uint64_t id, SimReplica& node);
  void succeeded(std::uint64_t id, Index position, const ListValue& value, Bytes result = {});
  void tell(const Pending& pending,
            SimAnswer::Outcome outcome,
            Index index = {},
            Bytes result = {});
  void failed(std::uint64_t id, error_code code);
  void became_unknown(std::uint64_t id);
  Pending take(std::uint64_t id);
  void record(std::uint64_t id,
              const Pending& pending,
              HistoryOperation::Outcome outcome,
              std::optional<Index> position = std::nullopt) const;

  [[nodiscard]] bool waits_for(const Pending& pending, NodeId host) const;
  [[nodiscard]] std::size_t draw_padding();

  // sim_session_clients.cpp
  void attempt(std::uint64_t id);
  void attempt_later(std::uint64_t id, SimTime least, SimTime most);
  void open_session(std::uint64_t id, SimReplica& node);
  void propose_in_session(std::uint64_t id, SimReplica& node);
  void close_session(SessionId session, SimReplica& node);
  void attempt_failed(const Attempt& attempt, error_code code);
  void attempt_answered(const Attempt& attempt, Index at, const SessionAnswer& answer);
  void command_applied(const Attempt& attempt, Index at, const SessionAnswer& answer);
  void session_expired(std::uint64_t id);
  [[nodiscard]] bool has_session(std::size_t client) const { return client < session_clients_; }

  SimWorld& world_;
  SimGroup& group_;
  const SimulationOptions& options_;
  SimWatchers watchers_{world_, group_};
  std::optional<SimTime> interval_;   // from one beginning of a client to the next, on average
  std::size_t session_clients_ = 0;   // so many propose again until they are answered
  std::vector<std::size_t> resting_;  // until start()
  bool is_stopped_ = false;
  std::map<std::uint64_t, Pending> pending_;
  std::map<std::size_t, SimTime> due_;              // its next operation, by client
  std::map<std::size_t, Session> sessions_;         // by client
  std::map<std::uint64_t, SessionAnswer> answers_;  // of operations in sessions
  std::map<std::size_t, SimAnswer> last_answers_;   // by client
  std::array<std::vector<ListOperation>, kLists> history_;
  Index last_position_;  // in the log, of what anybody was told of
  Counts counts_;
  std::shared_ptr<SimOutsider> outsider_;  // the process of all clients outside the cluster
};

}  // namespace raftkit::testing
