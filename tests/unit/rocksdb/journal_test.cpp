// The journal of the sessions: wherever it is cut or folded, the sessions are the same.
#include <random>

#include "raftkit/file_snapshot.hpp"
#include "raftkit/stored_sessions.hpp"

#include "sessions/encoding.hpp"
#include "unit/rocksdb/lone_database.hpp"

namespace raftkit::test::rocksdb_journal {

using Rows = std::map<std::string, std::string>;

std::string encoded(const SessionRequest& request, std::uint64_t time = 5) {
  return std::string(must(encode_session_request(request, time)).view());
}

std::string numbered(std::uint64_t sequence, const std::string& text = "a") {
  return encoded(SessionCommand{SessionId{1}, sequence, sequence, Bytes::copy_of(text)});
}

Index index_in(const std::string& answer) {
  return must(decode_session_answer(Bytes::copy_of(answer))).index;
}

Rows own_rows(const LoneDatabase& state) {
  const auto open = state.machine->database();
  const std::unique_ptr<rocksdb::Iterator> at(
      open->db->NewIterator({}, open->families.at("raftkit")));
  Rows rows;
  for (at->SeekToFirst(); at->Valid(); at->Next())
    rows[at->key().ToString()] = at->value().ToString();
  return rows;
}

bool has_journal(const LoneDatabase& state) {
  return own_rows(state).at("applied").ends_with('*');
}

/// A log of random requests, with what a store that writes all records at once makes of them.
class RandomLog {
 public:
  explicit RandomLog(std::uint32_t seed) : random_(seed) {}

  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }

  void grow() {
    time_ += below(20) == 0 ? below(900) : below(3);
    entries.push_back(below(50) == 0 ? "\xFF" : encoded(draw(), time_));
    const Command command{{Term{1}, Index{entries.size()}}, Bytes::copy_of(entries.back())};
    Bytes answer;
    const auto records = sessions_.apply({&command, 1}, {&answer, 1}, [this](const Command& each) {
      ++carried_out;
      return each.payload;
    });
    answers.emplace_back(answer.view());
    for (const auto& [key, value] : records)
      value ? void(rows["s" + key] = *value) : void(rows.erase("s" + key));
    rows["applied"] = std::to_string(entries.size());
  }

  std::vector<std::string> entries;
  std::vector<std::string> answers;
  Rows rows;
  std::uint64_t carried_out = 0;

 private:
  SessionRequest draw() {
    const std::uint64_t kind = below(40);
    if (next_.empty() || kind < 2) {
      next_.emplace_back(SessionId{entries.size() + 1}, 1);
      return OpenSession{{std::chrono::seconds(1), 8, 4'000, 3}};
    }
    auto& [session, next] = next_[next_.size() - 1 - below(std::min<std::size_t>(next_.size(), 4))];
    const Bytes text = Bytes::copy_of(std::string(1 + below(below(10) == 0 ? 3'000 : 9), 'x'));
    const std::uint64_t sequence = below(4) == 0 ? 1 + below(next) : next++;
    const std::uint64_t first_unanswered = sequence - below(std::min<std::uint64_t>(sequence, 6));
    if (kind == 2) return CloseSession{session};
    if (kind < 5) return KeepSessionAlive{session, first_unanswered};
    if (kind < 7) return PlainCommand{text};
    return SessionCommand{session, sequence, first_unanswered, text};
  }

  std::mt19937 random_;
  std::uint64_t time_ = 1;
  std::vector<std::pair<SessionId, std::uint64_t>> next_;
  StoredSessions sessions_{nullptr};
};

/// Applies what the state lacks, as a member does with its log.
void catch_up(LoneDatabase& state, const RandomLog& log) {
  for (auto at = must(state.machine->applied_index()).value; at < log.entries.size(); ++at)
    REQUIRE(state.apply({log.entries[at]}) == log.answers[at]);
  REQUIRE(state.machine->rows() == log.carried_out);
}

TEST_CASE("Through flushes and power cuts, a journal gives the answers and rows of plain records") {
  RandomLog log(GENERATE(range(1U, 7U)));
  LoneDatabase state(RocksDbOptions{});
  LoneDatabase without_journal(RocksDbOptions{});
  for (int step = 0; step < 600; ++step) {
    log.grow();
    catch_up(state, log);
    catch_up(without_journal, log);
    const std::uint64_t event = log.below(80);
    if (event == 0) CHECK(must(state.sync()).value == log.entries.size());
    if (event == 1) state.compact();
    if (event == 2) must(state.restore(*state.capture()));
    if (event == 3 || event == 4) must(state.crash());
    catch_up(state, log);
    if (event < 8) must(without_journal.sync());
    if (event < 8) REQUIRE(must(state.digest(64)) == must(without_journal.digest()));
  }

  state.capture();
  CHECK(own_rows(state) == log.rows);
}

TEST_CASE("A command in a session writes one row besides its own, and the journal stays short") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({encoded(OpenSession{})});
  const auto writes = [&] { return state.machine->database()->db->GetLatestSequenceNumber(); };
  const std::uint64_t before = writes();
  constexpr std::uint64_t commands = 30'000;
  for (std::uint64_t sequence = 1; sequence <= commands; ++sequence)
    state.apply({numbered(sequence)});

  CHECK(writes() - before < 2 * commands + commands / 100);
  CHECK(own_rows(state).size() < commands / 3);
  state.compact();
  REQUIRE(must(state.crash()) == Index{commands + 1});
  CHECK(index_in(state.apply({numbered(commands)})) == Index{commands + 1});
}

TEST_CASE("A sync stores no journal, but needs no disk space for one that is stored") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({encoded(OpenSession{}), numbered(1)});
  must(state.sync());
  REQUIRE(must(state.crash()) == Index{2});
  CHECK_FALSE(has_journal(state));

  state.apply({numbered(2)});
  state.compact();
  state.disk.free = 0;
  if (GENERATE(false, true)) state.capture();

  CHECK(must(state.sync()) == Index{3});
}

TEST_CASE("A clean stop leaves no journal, also after a crash with one") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({encoded(OpenSession{}), numbered(1)});
  state.compact();
  state.options.database.avoid_flush_during_shutdown = false;
  must(state.crash());
  REQUIRE(has_journal(state));

  REQUIRE(must(state.crash()) == Index{2});

  CHECK_FALSE(has_journal(state));
  CHECK(index_in(state.apply({numbered(1)})) == Index{2});
}

TEST_CASE("The fold at a stop stores no session of a command that has failed") {
  LoneDatabase state(RocksDbOptions{});
  state.options.database.avoid_flush_during_shutdown = false;
  must(state.crash());
  state.apply({encoded(OpenSession{}), numbered(1)});
  state.machine->before_command = [](const auto&...) { throw std::runtime_error("a bug"); };
  CHECK_THROWS(state.apply({numbered(2)}));

  REQUIRE(must(state.crash()) == Index{2});

  CHECK(index_in(state.apply({numbered(1)})) == Index{2});
  CHECK(index_in(state.apply({numbered(2)})) == Index{4});
  CHECK(state.machine->rows() == 2);
}

TEST_CASE("After a failed flush, the journal and a fold within it are written again") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({encoded(OpenSession{}), numbered(1)});
  state.compact();
  if (GENERATE(false, true)) state.apply({numbered(2)});
  const Index before = must(state.machine->applied_index());
  state.files.is_full = true;
  state.capture();
  CHECK_THROWS(state.compact());

  state.files.is_full = false;
  state.apply({numbered(3)});
  state.compact();
  const std::uint64_t digest = must(state.digest());

  CHECK(must(state.crash()).value == before.value + 1);
  CHECK(must(state.digest()) == digest);
  CHECK(index_in(state.apply({numbered(3)})).value == before.value + 1);
}

TEST_CASE("The files of a crashed member can be the seed of another cluster") {
  LoneDatabase crashed(RocksDbOptions{});
  crashed.apply({encoded(OpenSession{}), numbered(1), numbered(2)});
  crashed.compact();
  const std::string directory = crashed.machine->database()->db->GetName();
  crashed.machine.reset();
  LoneDatabase state(RocksDbOptions{});

  must(state.restore(
      *storage::make_file_snapshot_source(state.disk, {{Term{1}, Index{1}}, nullptr}, directory)));

  CHECK((own_rows(state).size() == 2 && own_rows(state).at("applied") == "1"));
  CHECK(state.machine->clock_of_sessions()->now() >= 5);
  CHECK(state.machine->rows() == 2);
}

TEST_CASE("The journal of release 0.7.0 is read, and folded by the next write") {
  LoneDatabase state(RocksDbOptions{});
  {
    const auto open = state.machine->database();
    const auto put = [&](const std::string& key, const std::string& value) {
      IndexedRows::check(open->db->GetRootDB()->Put({}, open->families.at("raftkit"), key, value));
    };
    const Bytes answer = sessions::encode_answer({SessionStatus::applied, Index{2}, {}});
    const std::string journal = "journal" + std::string(7, '\0');
    put("applied", "0+");
    put(journal + '\1', encoded(OpenSession{}));
    put(journal + '\2', numbered(1, std::string(answer.view())));
    put(journal + '\3', "");
  }
  state.compact();

  REQUIRE(must(state.crash()) == Index{3});

  CHECK(index_in(state.apply({numbered(1)})) == Index{2});
  CHECK(own_rows(state).at("applied") == "4");
}

TEST_CASE("A journal that is missing or invalid is damage") {
  LoneDatabase state(RocksDbOptions{});
  state.apply({encoded(OpenSession{})});
  {
    const auto open = state.machine->database();
    auto* const own = open->families.at("raftkit");
    const std::string key = own_rows(state).upper_bound("applied")->first;
    IndexedRows::check(GENERATE(false, true)
                           ? open->db->GetRootDB()->Delete({}, own, key)
                           : open->db->GetRootDB()->Put({}, own, key, "\xFF\xFF"));
  }
  state.compact();

  CHECK(error_of(state.crash()) == Errc::damaged);
}

}  // namespace raftkit::test::rocksdb_journal
