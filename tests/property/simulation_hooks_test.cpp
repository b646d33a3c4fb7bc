// The simulator's hooks for embedders. Each hook must find a bug that is planted in a small ledger.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <stdexcept>

#include <catch2/catch.hpp>

#include "raftkit/testing/scenario.hpp"

namespace raftkit::testing {

namespace {

using Catch::Matchers::StartsWith;
using std::chrono::milliseconds;

enum class Bug : std::uint8_t {
  none,
  apply_depends_on_member,
  snapshot_omits_sum,
  snapshot_is_not_frozen,
  reads_from_old_cache,
  write_is_not_synced,
  saves_only_in_destructor,
};

/// A snapshot that asks for its content only when it is first read.
class LateSource final : public SnapshotSource {
 public:
  LateSource(SnapshotMeta meta, std::function<std::string()> content)
      : meta_(std::move(meta)), content_(std::move(content)) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  Result<std::size_t> read(std::span<std::byte> buffer) override {
    if (source_ == nullptr) source_ = make_snapshot_source(meta_, Bytes::copy_of(content_()));
    return source_->read(buffer);
  }

 private:
  SnapshotMeta meta_;
  std::function<std::string()> content_;
  std::unique_ptr<SnapshotSource> source_;
};

/// Counts its commands and adds up their numbers. A result shows only the count.
class Ledger : public StateMachine {
 public:
  Ledger(NodeId id, Bug bug) : id_(id), bug_(bug) {}

  void apply(std::span<const Command> commands, EntryId, std::span<Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      add(std::stoull(std::string(commands[i].payload.view())));
      results[i] = Bytes::copy_of(std::to_string(count_));
    }
  }
  Result<std::unique_ptr<SnapshotSource>> capture(const SnapshotMeta& meta) override {
    if (bug_ == Bug::snapshot_is_not_frozen)
      return std::make_unique<LateSource>(meta, [this] { return text(); });
    const bool omits = bug_ == Bug::snapshot_omits_sum;
    return make_snapshot_source(meta,
                                Bytes::copy_of(omits ? std::to_string(count_) + " 0" : text()));
  }
  Result<std::unique_ptr<SnapshotSink>> restore(const SnapshotMeta& meta) override {
    return make_snapshot_sink([this, index = meta.last.index](const std::string& content) {
      load(content);
      return restored(index);
    });
  }

  void add(std::uint64_t number) {
    ++count_;
    sum_ += number + (bug_ == Bug::apply_depends_on_member ? id_.value : 0);
  }
  /// With the bug, only every second query refreshes the cache.
  std::uint64_t query() {
    if (bug_ != Bug::reads_from_old_cache || ++queries_ % 2 == 1) cached_count_ = count_;
    return cached_count_;
  }
  [[nodiscard]] std::string text() const {
    return std::to_string(count_) + " " + std::to_string(sum_);
  }

 protected:
  virtual Result<void> restored(Index) { return {}; }
  void load(const std::string& content) {
    if (!(std::istringstream(content) >> count_ >> sum_))
      throw std::runtime_error("the ledger is damaged");
  }
  [[nodiscard]] Bug bug() const { return bug_; }

 private:
  NodeId id_;
  Bug bug_;
  std::uint64_t count_ = 0;
  std::uint64_t sum_ = 0;
  std::uint64_t queries_ = 0;
  std::uint64_t cached_count_ = 0;
};

/// A ledger in one file, which it writes when it is asked to.
class StoredLedger final : public Ledger {
 public:
  StoredLedger(const SimMember& member, Bug bug)
      : Ledger(member.id, bug), disk_(member.disk), path_(member.directory + "/ledger") {
    if (!disk_.exists(path_)) return;
    const std::string content = storage::read_file(disk_, path_, 1024).value();
    load(content);
    applied_ = Index{std::stoull(content.substr(content.rfind(' ')))};
  }
  ~StoredLedger() override {
    if (bug() == Bug::saves_only_in_destructor) static_cast<void>(save());
  }
  StoredLedger(const StoredLedger&) = delete;
  StoredLedger& operator=(const StoredLedger&) = delete;
  StoredLedger(StoredLedger&&) = delete;
  StoredLedger& operator=(StoredLedger&&) = delete;

  [[nodiscard]] StateMachineKind kind() const override { return StateMachineKind::on_disk; }
  Result<Index> applied_index() override { return applied_; }
  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    Ledger::apply(commands, last, results);
    applied_ = last.index;
  }
  void async_sync(std::function<void(Result<Index>)> done) override {
    const auto saved = bug() == Bug::saves_only_in_destructor ? Result<void>() : save();
    done(saved ? Result<Index>(applied_) : saved.error());
  }

 private:
  Result<void> restored(Index index) override {
    applied_ = index;
    return save();
  }
  Result<void> save() {
    const std::string content = text() + " " + std::to_string(applied_.value);
    const auto unsynced = storage::make_unsynced_disk(disk_);
    return storage::write_file_atomically(bug() == Bug::write_is_not_synced ? *unsynced : disk_,
                                          path_,
                                          std::as_bytes(std::span(content)));
  }

  storage::Disk& disk_;
  std::string path_;
  Index applied_;
};

/// Has sessions, but also adds a retry that the session table has recognised.
class RetryingLedger final : public StateMachine {
 public:
  explicit RetryingLedger(const SimMember& member)
      : ledger_(member.id, Bug::none),
        sessions_(SessionStateMachine::create(ledger_, member.clock).value()) {}

  void apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      sessions_->apply(commands.subspan(i, 1), commands[i].id, results.subspan(i, 1));
      const SessionAnswer answer = decode_session_answer(results[i]).value();
      if (answer.status == SessionStatus::applied && answer.index != commands[i].id.index)
        ledger_.add(0);
    }
    sessions_->apply({}, last, {});
  }

 private:
  Ledger ledger_;
  std::unique_ptr<SessionStateMachine> sessions_;
};

Ledger& ledger_of(StateMachine& machine) {
  auto* const sessions = dynamic_cast<SessionStateMachine*>(&machine);
  return dynamic_cast<Ledger&>(sessions != nullptr ? sessions->machine() : machine);
}

std::uint64_t count_in(const Bytes& result) {
  return std::stoull(std::string(result.view()));
}

std::string ledger_digest(StateMachine& machine) {
  return ledger_of(machine).text();
}

Bytes query_ledger(StateMachine& machine, std::uint64_t) {
  return Bytes::copy_of(std::to_string(ledger_of(machine).query()));
}

/// A short run without faults.
SimulationOptions in_memory(Bug bug) {
  SimulationOptions options;
  options.seed = 1;
  options.duration = milliseconds(6'000);
  options.faults = SimFaultPlan();
  options.operations_per_second = 100;
  options.member_state_machine = [bug](const SimMember& member) {
    return std::make_unique<Ledger>(member.id, bug);
  };
  options.command = [](std::uint64_t number) { return Bytes::copy_of(std::to_string(number)); };
  return options;
}

SimulationOptions in_sessions() {
  SimulationOptions options = in_memory(Bug::none);
  options.sessions = true;
  options.member_state_machine = [](const SimMember& member) {
    auto ledger = std::make_unique<Ledger>(member.id, Bug::none);
    return SessionStateMachine::create(std::move(ledger), member.clock).value();
  };
  return options;
}

/// A short run in which all members crash once.
SimulationOptions on_disk(Bug bug) {
  SimulationOptions options = in_memory(bug);
  options.faults = {{milliseconds(5'000), SimFault::kill_all, 0, 0, milliseconds(200)}};
  options.member_state_machine = [bug](const SimMember& member) {
    return std::make_unique<StoredLedger>(member, bug);
  };
  return options;
}

/// The failure of the first seed that fails; empty if all pass.
std::string first_failure(SimulationOptions options, std::uint64_t seeds = 8) {
  for (options.seed = 1; options.seed <= seeds; ++options.seed) {
    if (const auto failure = simulate(options).failure)
      return *failure + " (seed " + std::to_string(options.seed) + ")";
  }
  return {};
}

SimulationOptions with_every_check(SimulationOptions options) {
  options.duration = milliseconds(20'000);
  options.faults.reset();
  options.operations_per_second.reset();
  options.read = query_ledger;
  options.digest = ledger_digest;
  options.back_up_and_restore = true;
  return options;
}

/// Complains if the ledger counts more commands than have been generated.
std::string check_counts(SimulationOptions options) {
  std::uint64_t generated = 0;
  options.command = [&generated, make = options.command](std::uint64_t number) {
    ++generated;
    return make(number);
  };
  options.check_answer = [&generated](const SimAnswer& answer) -> SimComplaint {
    if (answer.outcome == SimAnswer::Outcome::applied && count_in(answer.result) > generated)
      return "a command was applied twice";
    return std::nullopt;
  };
  return first_failure(options, 1);
}

}  // namespace

TEST_CASE("A correct state machine passes every check under random faults") {
  CHECK_THAT(first_failure(with_every_check(in_memory(Bug::none)), 16), Catch::Equals(""));
  CHECK_THAT(first_failure(with_every_check(in_sessions()), 16), Catch::Equals(""));
  CHECK_THAT(first_failure(with_every_check(on_disk(Bug::none)), 16), Catch::Equals(""));
  SimulationOptions real = with_every_check(on_disk(Bug::none));
  real.real_files = true;
  CHECK_THAT(first_failure(real), Catch::Equals(""));
}

TEST_CASE("A placed cluster passes a correct state machine, and finds each bug") {
  const auto placed = [](SimulationOptions options) {
    options.groups = 2;
    options.owned = options.placed = true;
    return options;
  };
  for (const SimulationOptions& each : {in_memory(Bug::none), in_sessions(), on_disk(Bug::none)})
    CHECK_THAT(first_failure(placed(with_every_check(each)), 4), Catch::Equals(""));
  for (const Bug bug :
       {Bug::apply_depends_on_member, Bug::snapshot_omits_sum, Bug::reads_from_old_cache}) {
    CHECK_THAT(first_failure(placed(with_every_check(in_memory(bug)))),
               StartsWith("states:") || StartsWith("restore:") || StartsWith("reads:"));
  }
}

TEST_CASE("A generator of commands knows the group, and its client's previous answer") {
  SimulationOptions options = GENERATE(in_memory(Bug::none), in_sessions());
  options.groups = 2;
  options.owned = options.placed = GENERATE(false, true);
  std::map<std::uint64_t, GroupId> groups;
  std::map<std::pair<GroupId, std::size_t>, std::uint64_t> answered;
  options.command = nullptr;
  options.client_command = [&](const SimCall& call) {
    groups[call.number] = call.group;
    if (call.client)
      CHECK((call.previous ? call.previous->number : 0) == answered[{call.group, *call.client}]);
    return Bytes::copy_of("1");
  };
  options.check_answer = [&](const SimAnswer& answer) {
    answered[{answer.group, answer.client}] = answer.number;
    const auto found = groups.find(answer.number);
    const bool is_right = found == groups.end() || found->second == answer.group;
    return is_right ? SimComplaint() : "the command was made for another group";
  };

  CHECK_THAT(first_failure(options, 1), Catch::Equals(""));
  CHECK(answered.size() == 2 * options.clients);
}

TEST_CASE("Comparing the final states finds a non-deterministic apply that no result shows") {
  SimulationOptions options = in_memory(Bug::apply_depends_on_member);
  REQUIRE(first_failure(options, 1).empty());

  options.compare_states = true;
  CHECK_THAT(first_failure(options, 1),
             StartsWith("states: nodes") && Catch::Contains("end with different"));

  options.nodes = 1;
  CHECK_THAT(first_failure(options, 1), Catch::Contains("not what a replay of the log gives"));
}

TEST_CASE("A digest finds a field that snapshots omit, which the bytes of capture() cannot") {
  SimulationOptions options = in_memory(Bug::snapshot_omits_sum);
  options.faults = {{milliseconds(5'000), SimFault::kill_all, 0, 0, milliseconds(200)}};
  options.compare_states = true;
  REQUIRE(first_failure(options).empty());

  options.digest = ledger_digest;
  CHECK_THAT(first_failure(options), StartsWith("states: "));
}

TEST_CASE("Clients with sessions retry, and their answers show a retry that is applied twice") {
  SimulationOptions options = in_sessions();
  REQUIRE(simulate(options).replayed > 0);
  REQUIRE(check_counts(options).empty());

  options.member_state_machine = [](const SimMember& member) {
    return std::make_unique<RetryingLedger>(member);
  };
  CHECK_THAT(check_counts(options), StartsWith("answers: ") && Catch::Contains("applied twice"));
}

TEST_CASE("A crash leaves a command unknown, unless its client can retry it in a session") {
  std::map<SimAnswer::Outcome, std::uint64_t> outcomes;
  const auto run = [&outcomes](SimulationOptions options) {
    outcomes.clear();
    options.operations_per_second = 2'000;
    options.duration = milliseconds(4'000);
    options.faults = {{milliseconds(3'500), SimFault::kill_all, 0, 0, milliseconds(100)}};
    options.check_answer = [&outcomes](const SimAnswer& answer) {
      ++outcomes[answer.outcome];
      return SimComplaint();
    };
    return simulate(options);
  };

  const SimulationReport plain = run(in_memory(Bug::none));
  CHECK(outcomes[SimAnswer::Outcome::unknown] > 1);
  CHECK(outcomes[SimAnswer::Outcome::applied] == plain.appended);
  CHECK(outcomes[SimAnswer::Outcome::refused] == plain.refused);

  const SimulationReport retried = run(in_sessions());
  CHECK_FALSE(retried.failure.has_value());
  CHECK(outcomes[SimAnswer::Outcome::unknown] <= retried.expired);
}

TEST_CASE("The replay of the log finds a stale read") {
  SimulationOptions options = in_memory(Bug::reads_from_old_cache);
  options.read = query_ledger;

  CHECK_THAT(first_failure(options, 1), StartsWith("reads: the result of read "));
}

TEST_CASE("An embedder's check finds a read that misses an answered command") {
  const auto run = [](Bug bug) {
    std::map<Index, std::uint64_t> counts = {{Index{0}, 0}};
    SimulationOptions options = in_memory(bug);
    options.read = query_ledger;
    options.check_answer = [&counts](const SimAnswer& answer) {
      if (answer.outcome == SimAnswer::Outcome::applied)
        counts[answer.index] = count_in(answer.result);
      return SimComplaint();
    };
    options.check_read = [&counts](const SimRead& read) {
      const std::uint64_t least = std::prev(counts.upper_bound(read.index))->second;
      return count_in(read.result) < least ? SimComplaint("it is stale") : std::nullopt;
    };
    return first_failure(options, 1);
  };

  CHECK(run(Bug::none).empty());
  CHECK_THAT(run(Bug::reads_from_old_cache), StartsWith("reads: ") && Catch::Contains("is stale"));
}

TEST_CASE("A member's disk loses a write that was not synced") {
  REQUIRE(first_failure(on_disk(Bug::none)).empty());

  CHECK_THAT(first_failure(on_disk(Bug::write_is_not_synced)),
             StartsWith("recovery: ") || Catch::Contains("the ledger is damaged"));
}

TEST_CASE("A crash discards what a destructor writes, on the simulated disk and in real files") {
  SimulationOptions options = on_disk(Bug::saves_only_in_destructor);
  options.real_files = GENERATE(false, true);

  CHECK_THAT(first_failure(options), StartsWith("recovery: "));
}

TEST_CASE("A real file that was written after the last promise survives only some crashes") {
  std::set<bool> has_survived;
  std::set<std::string> directories;
  SimulationOptions options = in_memory(Bug::none);
  options.real_files = true;
  options.faults = {{milliseconds(5'000), SimFault::kill_all, 0, 0, milliseconds(200)}};
  options.member_state_machine = [&](const SimMember& member) {
    directories.insert(member.directory);
    if (!member.is_new) has_survived.insert(member.disk.exists(member.directory + "/late"));
    return std::make_unique<Ledger>(member.id, Bug::none);
  };
  // No promise covers this file, because it is written after the factory has returned.
  options.check_answer = [&](const SimAnswer&) {
    for (const std::string& directory : directories) {
      if (std::filesystem::exists(directory)) std::ofstream(directory + "/late") << "late";
    }
    return SimComplaint();
  };

  REQUIRE(first_failure(options, 4).empty());

  CHECK(has_survived == std::set{false, true});
  CHECK(std::none_of(directories.begin(), directories.end(), [](const std::string& directory) {
    return std::filesystem::exists(directory);
  }));
}

TEST_CASE("A restore finds a snapshot that omits a field, or that includes later commands") {
  SimulationOptions options =
      in_memory(GENERATE(Bug::snapshot_omits_sum, Bug::snapshot_is_not_frozen));
  options.digest = ledger_digest;
  REQUIRE(first_failure(options).empty());

  options.back_up_and_restore = true;
  CHECK_THAT(first_failure(options), StartsWith("restore: the restored state is not the state"));
}

TEST_CASE("A restored cluster continues after the backup's index, and two members join it") {
  SimulationOptions options = in_memory(Bug::none);
  std::optional<Index> restored;
  std::set<NodeId> members;
  std::vector<Index> indexes;
  options.back_up_and_restore = true;
  options.on_restore = [&restored](Index index) { restored = index; };
  options.member_state_machine = [&](const SimMember& member) {
    members.insert(member.id);
    return std::make_unique<Ledger>(member.id, Bug::none);
  };
  options.check_answer = [&](const SimAnswer& answer) {
    if (restored && answer.outcome == SimAnswer::Outcome::applied) indexes.push_back(answer.index);
    return SimComplaint();
  };

  const SimulationReport report = simulate(options);

  REQUIRE(report.failure.value_or("").empty());
  REQUIRE_FALSE(indexes.empty());
  CHECK(report.restored_from == restored);
  CHECK(*std::min_element(indexes.begin(), indexes.end()) > restored.value());
  CHECK(members.contains(NodeId{105}));
}

TEST_CASE("When a restored cluster fails, the history shows its commands and no reads") {
  SimulationOptions options = in_memory(Bug::none);
  std::ostringstream history;
  std::optional<int> answers_left;
  options.history = &history;
  options.read = query_ledger;
  options.back_up_and_restore = true;
  options.on_restore = [&answers_left](Index) { answers_left = 100; };
  options.check_answer = [&answers_left](const SimAnswer&) {
    return answers_left && --*answers_left == 0 ? SimComplaint("enough") : std::nullopt;
  };

  CHECK_THAT(first_failure(options, 1), Catch::Contains("restored from the backup at "));
  CHECK_THAT(history.str(), Catch::Contains(R"("node":101,"call")"));
  CHECK_THAT(history.str(), !Catch::Contains(R"("v":0})"));
}

TEST_CASE("A plan with a restore can be written, read and run again with the same trace") {
  SimScenario scenario{.seed = 5, .duration = milliseconds(4'000), .faults = {}};
  scenario.back_up_and_restore = true;
  std::stringstream file;
  file << scenario;
  SimulationOptions options;
  read_scenario(file, "plan").value().apply_to(options);

  const SimulationReport report = simulate(options);

  CHECK(report.failure.value_or("").empty());
  CHECK(report.restored_from.has_value());
  CHECK(simulate(options).trace_hash == report.trace_hash);
}

TEST_CASE("The simulator refuses a hook that it would never call") {
  using Change = std::function<void(SimulationOptions&)>;
  const std::map<std::string, Change> mistakes = {
      {"set only one of",
       [](auto& options) { options.state_machine = [](NodeId) { return nullptr; }; }},
      {"member_state_machine and command", [](auto& options) { options.command = nullptr; }},
      {"sessions, check_answer and read", [](auto& options) { options = {.sessions = true}; }},
      {"real_files needs", [](auto& options) { options = {.real_files = true}; }},
      {"check_read needs",
       [](auto& options) { options.check_read = [](const SimRead&) { return SimComplaint(); }; }},
      {"on_restore needs", [](auto& options) { options.on_restore = [](Index) {}; }}};

  for (const auto& [message, change] : mistakes) {
    SimulationOptions options = in_memory(Bug::none);
    change(options);
    CHECK_THAT(first_failure(options, 1), StartsWith("options: " + message));
  }
}

}  // namespace raftkit::testing
