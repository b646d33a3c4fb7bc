// Large values in the store: where they are written, and how they are read and sent.
#include <optional>
#include <string>
#include <utility>

#include <catch2/catch.hpp>

#include "large_values.hpp"
#include "mvcc/records.hpp"
#include "responses/kv_responses.hpp"
#include "streaming.hpp"

namespace kvstore::test::value_files_test {
namespace {

using raftkit::Errc;

/// Present and past versions, large and small, with and without a lease.
void fill_mixed(Machine& machine) {
  must(machine.grant(7));
  for (int i = 0; i < 30; ++i) {
    const std::string value = i % 3 == 0 ? "small" : large_value(i);
    must(machine.put(put_of("k" + std::to_string(i % 11), value, i % 4 == 0 ? 7 : 0)));
  }
  must(machine.erase("k1"));
}

void damage_first_value(Machine& machine) {
  const std::string path = value_files_of(machine).front();
  std::string content = machine.disk().content(path);
  content.at(10) ^= 1;
  machine.disk().set_content(path, content);
}

class LastEvents final : public mvcc::Observer {
 public:
  [[nodiscard]] bool wants_events() const override { return true; }
  void committed(const mvcc::View::Position&, std::optional<mvcc::Events> events) override {
    last_ = std::move(events);
  }
  [[nodiscard]] const std::optional<mvcc::Events>& last() const { return last_; }

 private:
  std::optional<mvcc::Events> last_;
};

TEST_CASE("A large value is written once, also when it becomes history", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  CHECK(machine.view()->position().format == mvcc::kFormatWithLevel);

  must(machine.put("k", large_value(1)));
  must(machine.put("k", large_value(2)));
  must(machine.erase("k"));

  CHECK(machine.view()->position().format == mvcc::kFormatWithValueFiles);
  must(machine.put("small", std::string(1023, 's')));
  CHECK(value_file_bytes(machine) == 2 * kLargeValueBytes);
  CHECK(value_at(machine, "k", 2) == large_value(1));
  CHECK(value_at(machine, "k", 3) == large_value(2));
}

TEST_CASE("While a rollback is possible, large values stay in LevelDB", "[kvstore][values]") {
  Machine machine;
  must(machine.put("k", large_value(1)));

  CHECK(value_files_of(machine).empty());
  CHECK(machine.view()->position().format == mvcc::kFormat);
}

TEST_CASE("A store is converted to value files and back without a change", "[kvstore][values]") {
  Machine machine;
  fill_mixed(machine);
  const auto hash = hash_of(machine);
  const auto past = machine.read(everything(20)).value().SerializeAsString();

  allow_value_files(machine);

  CHECK(value_file_bytes(machine) == 20 * kLargeValueBytes);
  CHECK(hash_of(machine) == hash);

  prepare_rollback(machine);
  machine.reopen();

  CHECK(value_files_of(machine).empty());
  CHECK(machine.view()->position().format == mvcc::kFormatWithLeases);
  CHECK(hash_of(machine) == hash);
  CHECK(machine.read(everything(20)).value().SerializeAsString() == past);
}

TEST_CASE("A snapshot puts the values where the sender keeps them", "[kvstore][values]") {
  Machine with_files = machine_with_value_files();
  Machine without;
  without.set_value_options({.separate_bytes = 2 * kLargeValueBytes});
  without.reopen();
  allow_value_files(without);
  fill_mixed(with_files);
  fill_mixed(without);
  const std::string snapshot = with_files.capture();
  const auto replacement_format = [](Machine& sender) {
    Machine other;
    other.set_value_options({.convert_below_bytes = 0});
    other.reopen();
    must(other.restore(sender.capture(), sender.applied()));
    CHECK(hash_of(other) == hash_of(sender));
    return other.view()->position().format;
  };
  CHECK(replacement_format(with_files) == mvcc::kFormatWithValueFiles);
  CHECK(replacement_format(without) == mvcc::kFormatWithLevel);

  Machine receiver;
  REQUIRE(receiver.restore(snapshot, with_files.applied()));

  CHECK(receiver.view()->position().format == mvcc::kFormatWithValueFiles);
  receiver.lose_power(1, raftkit::testing::Survivors::none);
  CHECK(hash_of(receiver) == hash_of(without));
}

TEST_CASE("A snapshot that refers to a value file is refused", "[kvstore][values]") {
  Machine sender;
  must(sender.put("k", std::string(16, 'v')));  // as long as a reference
  std::string snapshot = sender.capture();
  snapshot.at(snapshot.find("ck") + 2) = '\x80';

  CHECK(Machine().restore(snapshot, 1).error() == Errc::corrupt_data);
}

TEST_CASE("Values in files count against the size limit of a response", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  fill_mixed(machine);

  CHECK(refusal(kvstore::range(ViewReader(*machine.view()),
                               everything(),
                               {kNoLimit, 3 * kLargeValueBytes, 0, kNoLimit})) ==
        RequestError::response_too_large);
}

TEST_CASE("A damaged value fails exactly the reads that need it", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  must(machine.put("bad", large_value(1)));
  must(machine.put("good", large_value(2)));
  RangeRequest keys = everything();
  keys.set_keys_only(true);

  damage_first_value(machine);

  CHECK(machine.read(range_of("bad")).error() == Errc::corrupt_data);
  CHECK(value_at(machine, "good") == large_value(2));
  CHECK(machine.read(keys).value().count() == 2);
  const auto view = machine.view();
  TightMeter meter(100);  // The damage shows only in a later pass.
  auto message = KvResponses(*view, meter, {}).of(everything()).value();
  CHECK(drain(message, [&] { return machine.view(); }, 100).error() == Errc::corrupt_data);
  CHECK_FALSE(mvcc::HistoryHash(view, view->revision()).step(kMaxResponseBytes));
}

TEST_CASE("Events have both values, or are left to the history", "[kvstore][values]") {
  Machine machine = machine_with_value_files();
  LastEvents observer;
  (*machine).observe(&observer);

  machine.apply({command_of(put_of("k", large_value(1))), command_of(put_of("k", large_value(2)))});

  const mvcc::Event event = observer.last().value().at(1);
  CHECK(event.now.value == large_value(2));
  CHECK(event.previous.value().value == large_value(1));

  machine.disk().set_content(value_files_of(machine).front(), "");
  must(machine.put("k", "small"));

  CHECK_FALSE(observer.last());
  (*machine).observe(nullptr);
}

}  // namespace
}  // namespace kvstore::test::value_files_test
