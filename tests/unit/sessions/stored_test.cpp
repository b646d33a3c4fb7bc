// Sessions that a state machine keeps in its own store.
#include <random>

#include "raftkit/stored_sessions.hpp"

#include "unit/sessions/session_fixture.hpp"

namespace stored_test {

using namespace raftkit;        // NOLINT(google-build-using-namespace): domain words of the test
using namespace raftkit::test;  // NOLINT(google-build-using-namespace): as above
using std::chrono::milliseconds;
using Stamped = StampedSessionRequest;

namespace {

/// What a store on disk holds. Answers commands as Remembers does.
class StoredMember {
 public:
  std::vector<SessionAnswer> apply(std::span<const Stamped> requests) {
    std::vector<Command> commands;
    commands.reserve(requests.size());
    for (const Stamped& stamped : requests) {
      const auto payload = encode_session_request(stamped.request, stamped.cluster_time);
      commands.push_back({{Term{1}, ++applied_}, payload.value()});
    }
    std::vector<Bytes> results(commands.size());
    const auto changes = sessions_.apply(commands, results, [this](const Command& command) {
      CHECK(command.cluster_time >= time_);
      time_ = command.cluster_time;
      commands_.emplace_back(command.payload.view());
      return text(std::to_string(commands_.size()));
    });
    for (const auto& [key, value] : changes) {
      CHECK(key.size() <= 16);
      if (value)
        records_[key] = *value;
      else
        records_.erase(key);
    }
    std::vector<SessionAnswer> answers;
    answers.reserve(results.size());
    for (const Bytes& result : results)
      answers.push_back(decode_session_answer(result).value());
    return answers;
  }

  /// As after a restart, or a snapshot.
  Result<void> restart() {
    sessions_ = StoredSessions(clock_);
    return sessions_.load(applied_, [at = records_.begin(), this]() mutable {
      return at == records_.end() ? std::nullopt : std::optional(*at++);
    });
  }

  [[nodiscard]] const std::vector<std::string>& commands() const { return commands_; }
  [[nodiscard]] std::map<std::string, std::string>& records() { return records_; }
  [[nodiscard]] std::uint64_t stamp() const { return clock_->now(); }

 private:
  std::shared_ptr<ClusterClock> clock_ =
      std::make_shared<ClusterClock>([] { return std::uint64_t{0}; });
  StoredSessions sessions_{clock_};
  std::map<std::string, std::string> records_;
  std::vector<std::string> commands_;
  std::uint64_t time_ = 0;
  Index applied_{1};
};

/// What several clients may send, some of it twice, late or too early.
Stamped some_request(std::mt19937& random,
                     std::uint64_t number,
                     const std::vector<SessionId>& opened) {
  const auto below = [&](std::uint64_t end) { return random() % end; };
  const std::uint64_t time = number * 100 + below(300);
  const SessionId session = opened.empty() ? SessionId{77} : opened[below(opened.size())];
  const std::uint64_t first = 1 + below(3);
  const Bytes command = text("command " + std::to_string(number));
  const std::uint64_t kind = below(10);
  if (kind == 0) return {PlainCommand{command}, time};
  if (kind == 1) return {CloseSession{session}, time};
  if (kind == 2) return {KeepSessionAlive{session, first}, time};
  if (kind <= 4) {
    return {OpenSession{{.timeout = milliseconds(1'000 + below(4'000)),
                         .max_unanswered = static_cast<std::uint32_t>(1 + below(4)),
                         .max_answer_bytes = below(8),
                         .max_sessions = static_cast<std::uint32_t>(3 + below(4))}},
            time};
  }
  return {SessionCommand{session, first + below(3), first, command}, time};
}

/// Both kinds of state machine, with the same log.
class Twins {
 public:
  explicit Twins(std::uint32_t seed) : random_(seed) {}

  /// Some requests, in one batch on disk and one by one in memory; then perhaps a restart.
  void apply_some() {
    std::vector<Stamped> batch(1 + random_() % 8);
    for (Stamped& request : batch)
      request = some_request(random_, number_++, opened_);
    const auto answers = on_disk_.apply(batch);
    for (std::size_t i = 0; i < batch.size(); ++i) {
      const auto answer = in_memory_.apply_one(batch[i].request, batch[i].cluster_time);
      REQUIRE(answers[i] == answer);
      if (answer.status == SessionStatus::opened) opened_.emplace_back(answer.index.value);
      const bool is_applied = answer.status == SessionStatus::applied;
      if (is_applied && answer.index.value < number_ - batch.size()) ++repeated_;
    }
    if (random_() % 3 == 0) REQUIRE(on_disk_.restart());
    REQUIRE(on_disk_.stamp() == in_memory_.stamp());
  }

  [[nodiscard]] bool are_equal() const {
    return on_disk_.commands() == in_memory_.remembers().commands();
  }
  [[nodiscard]] std::uint64_t requests() const { return number_; }
  /// That were answered as an earlier copy.
  [[nodiscard]] std::size_t repeated() const { return repeated_; }

 private:
  std::mt19937 random_;
  SessionMember in_memory_;
  StoredMember on_disk_;
  std::vector<SessionId> opened_;
  std::uint64_t number_ = 0;
  std::size_t repeated_ = 0;
};

}  // namespace

TEST_CASE("A state machine on disk answers as one in memory, wherever batches end and it restarts",
          "[sessions][thesis:6.3]") {
  std::size_t repeated = 0;
  for (std::uint32_t seed = 1; seed <= 50; ++seed) {
    CAPTURE(seed);
    Twins twins(seed);
    while (twins.requests() < 200)
      twins.apply_some();
    CHECK(twins.are_equal());
    repeated += twins.repeated();
  }
  CHECK(repeated > 50);  // otherwise this has shown nothing
}

TEST_CASE("A batch that ends with damage leaves no records for the next one", "[sessions]") {
  const auto at = [](std::uint64_t index, const SessionRequest& request) {
    return Command{{Term{1}, Index{index}}, encode_session_request(request, 0).value()};
  };
  const std::vector commands{at(2, OpenSession{}), at(3, PlainCommand{text("x")})};
  std::vector<Bytes> results(2);
  StoredSessions sessions(nullptr);
  CHECK_THROWS(
      sessions.apply(commands, results, [](const Command&) -> Bytes { throw StateDamaged("x"); }));

  REQUIRE(
      sessions.load(Index{2}, [] { return std::optional<std::pair<std::string, std::string>>(); }));

  CHECK(sessions
            .apply(std::span(commands).last(1),
                   std::span(results).last(1),
                   [](const Command&) { return Bytes(); })
            .size() == 1);
}

TEST_CASE("Records that are missing, changed or of a later release are not taken for sessions",
          "[sessions]") {
  StoredMember member;
  (void)member.apply(
      std::vector<Stamped>{{OpenSession{}, 5}, {SessionCommand{SessionId{2}, 1, 1, text("a")}, 6}});
  REQUIRE(member.records().size() == 3);
  const auto all = member.records();
  const std::string time_key(8, '\0');
  const std::string session_key = std::next(all.begin())->first;

  SECTION("no time") {
    member.records().erase(time_key);
  }
  SECTION("no session for an answer") {
    member.records().erase(session_key);
  }
  SECTION("a session that was never opened") {
    member.records()[std::string(8, '\x01')] = all.at(session_key);
  }
  SECTION("not what a session is") {
    member.records()[session_key] = "\xFF";
  }
  SECTION("an answer that is none") {
    member.records().rbegin()->second = "x";
  }
  CHECK(member.restart().error() == Errc::corrupt_data);

  member.records() = all;
  CHECK(member.restart());
  member.records()[time_key] = "\x08\x03";
  CHECK(member.restart().error() == Errc::not_supported);
}

}  // namespace stored_test
