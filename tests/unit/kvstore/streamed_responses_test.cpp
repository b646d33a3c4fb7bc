// A response that is sent in pieces has the bytes of one that is built whole.
#include <array>
#include <utility>

#include <catch2/catch.hpp>

#include "large_values.hpp"
#include "random_requests.hpp"
#include "responses/kv_responses.hpp"
#include "state_machine/validate.hpp"
#include "streaming.hpp"
#include "support/heap.hpp"

namespace kvstore::test::streamed_responses_test {

namespace {

using raftkit::Result;

/// Stores with the same history in different places. One of them defers every response that has a
/// key.
class Twins {
 public:
  Twins(std::uint64_t seed, std::size_t step_bytes) : random(seed) {
    streamed.set_step_bytes(step_bytes);
    streamed.set_value_options(kSmallValueFiles);
    whole.set_step_bytes(step_bytes);
    whole.set_value_options({.separate_bytes = 1, .file_bytes = 3 * kLargeValueBytes});
    for (Machine* machine : machines_) {
      machine->reopen();
      if (machine != &in_tables_) allow_value_files(*machine);
      for (std::int64_t lease = 1; lease <= 3; ++lease)
        must(machine->grant(lease));
    }
    (*streamed).defer_responses_above(0);
  }

  [[nodiscard]] Command any_write() {
    PutRequest put = random.put();
    if (!put.ignore_value() && random.below(4) == 0) put.set_value(large_value(++values_));
    const TxnRequest transaction = random.txn(whole.view()->revision());
    const DeleteRangeRequest deletion = random.erase();
    const std::uint64_t kind = random.below(6);
    if (kind < 2 && !validate(transaction, 128)) return command_of(transaction);
    if (kind == 2 && !validate(deletion)) return command_of(deletion);
    return command_of(validate(put) ? put_of("a") : put);
  }

  /// Returns the results of `whole` and `streamed` for the first command.
  std::pair<raftkit::Bytes, raftkit::Bytes> apply(const std::vector<Command>& batch) {
    in_tables_.apply(batch);
    return {whole.apply(batch).front(), streamed.apply(batch).front()};
  }

  /// Others write after the first pass, and each further pass reads another store.
  template <class Request>
  Result<std::string> stream(const Request& request, const mvcc::View& view) {
    const std::size_t room = random.below(2) == 0 ? 1 + random.below(40) : 300 + random.below(3000);
    TightMeter meter(room);
    auto message = KvResponses(view, meter, {}).of(request);
    if (!message) return message.error();
    passes += message->oldest_revision() ? 1 : 0;
    for (std::uint64_t writes = random.below(3); writes > 0; --writes)
      apply({any_write()});
    return drain(
        *message, [this] { return machines_.at(++turn_ % machines_.size())->view(); }, room);
  }

  RandomRequests random;
  Machine whole;
  Machine streamed;
  int passes = 0;  ///< The responses that have needed more than one.

 private:
  Machine in_tables_;
  std::array<Machine*, 3> machines_ = {&whole, &streamed, &in_tables_};
  std::size_t turn_ = 0;
  int values_ = 0;
};

template <class Response>
Result<std::string> encoded(const Result<Response>& response) {
  return response ? Result<std::string>(response->SerializeAsString()) : response.error();
}

void require_same(const Result<std::string>& streamed, const Result<std::string>& whole) {
  REQUIRE(refusal(streamed) == refusal(whole));
  if (whole) REQUIRE(streamed.value() == *whole);
}

}  // namespace

TEST_CASE("Streamed ranges and transactions equal those that are built whole",
          "[kvstore][responses]") {
  Twins twins(Catch::rngSeed(), GENERATE(1U, 100'000U));
  for (int round = 0; round < 1500; ++round) {
    const std::int64_t revision = twins.whole.view()->revision();
    const RangeRequest range = twins.random.range(revision);
    const TxnRequest transaction = Txn().then(range).then(twins.random.range(revision)).request();
    if (validate(transaction, 128)) continue;
    INFO(transaction.DebugString());

    const auto whole_range = encoded(twins.whole.read(range));
    require_same(twins.stream(range, *twins.streamed.view()), whole_range);

    const auto whole_transaction = encoded(twins.whole.txn(transaction));
    const auto streamed = twins.stream(transaction, *twins.streamed.view());
    // If both ranges are wrong, a command may name the other error.
    REQUIRE(streamed.has_value() == whole_transaction.has_value());
    if (streamed) REQUIRE(*streamed == *whole_transaction);
  }
  CHECK(twins.passes > 100);
}

TEST_CASE("The deferred response to a write equals the one that its command builds",
          "[kvstore][responses]") {
  Twins twins(Catch::rngSeed(), GENERATE(1U, 100'000U));
  for (int round = 0; round < 2500; ++round) {
    const std::vector<Command> batch = {twins.any_write(), twins.any_write()};
    INFO(batch.front().DebugString());
    const auto [whole, result] = twins.apply(batch);
    const DeferredResponse deferred = (*twins.streamed).deferred_responses().remove(result);
    if (deferred.view == nullptr) {
      REQUIRE(result == whole);
    } else {
      REQUIRE(twins.stream(deferred, *deferred.view->use()).value() == whole.view().substr(1));
    }
  }
  CHECK(twins.passes > 100);
}

TEST_CASE("A response does not go on in a view that lacks its revision", "[kvstore][responses]") {
  Machine machine = machine_with_value_files();
  must(machine.put("k", large_value(1)));
  TightMeter meter(100);
  auto message = KvResponses(*machine.view(), meter, {}).of(everything()).value();
  must(machine.put("k", large_value(2)));
  compact_all(machine);

  const auto rest = drain(message, [&] { return machine.view(); }, 100);

  CHECK(refusal(rest) == RequestError::compacted);
}

TEST_CASE("A deferred response outlives a compaction of what it does not read",
          "[kvstore][responses]") {
  Machine machine = machine_with_value_files();
  (*machine).defer_responses_above(0);
  for (int number = 0; number < 5; ++number)
    must(machine.put("k", large_value(number)));
  const std::int64_t oldest = GENERATE(3, 6);
  const auto results = machine.apply(
      {command_of(Txn().then(put_of("a")).then(range_of("k", "", oldest)).request())});
  const DeferredResponse deferred = (*machine).deferred_responses().remove(results.front());

  must(machine.compact(4));
  for (int second = 0; second < 60; ++second) {
    (*machine).kept_views().tick(
        std::chrono::steady_clock::time_point(std::chrono::seconds(second)), [] { return false; });
  }

  CHECK((deferred.view->use() != nullptr) == (oldest >= 4));
}

TEST_CASE("Ranges that are sorted by value keep no value between their passes",
          "[kvstore][responses]") {
  Machine machine = machine_with_value_files();
  for (const char* key : {"a", "b", "c"})
    must(machine.put(key, std::string(100'000, 'v')));
  RangeRequest sorted = everything();
  sorted.set_sort_target(RangeRequest::VALUE);
  Txn transaction;
  for (int count = 0; count < 20; ++count)
    transaction.then(sorted);
  TightMeter meter(1000);
  StreamedMessage message;

  CHECK(raftkit::test::heap_growth([&] {
          message = KvResponses(*machine.view(), meter, {}).of(transaction.request()).value();
        }) < 500'000);
}

TEST_CASE("A deferred response survives a compaction in its own batch", "[kvstore][responses]") {
  Machine machine = machine_with_value_files();
  (*machine).defer_responses_above(0);
  must(machine.put("k", large_value(1)));
  DeleteRangeRequest deletion = delete_of("a", "z");
  deletion.set_prev_kv(true);

  const auto results = machine.apply(
      {command_of(deletion), command_of(compaction_at(3)), command_of(put_of("k", "new"))});
  wait_until_idle(machine);

  const DeferredResponse deferred = (*machine).deferred_responses().remove(results.front());
  Meter meter;
  auto message = KvResponses(*deferred.view->use(), meter, {}).of(deferred).value();
  DeleteRangeResponse response;
  REQUIRE(response.ParseFromString(drain(message, nullptr, 0).value()));
  CHECK(response.prev_kvs(0).value() == large_value(1));
}

TEST_CASE("A deferred response that nobody takes ends with its result", "[kvstore][responses]") {
  Machine machine;
  (*machine).defer_responses_above(0);
  must(machine.put("k", "v"));
  PutRequest put = put_of("k");
  put.set_prev_kv(true);

  auto results = machine.apply({command_of(put)});
  const std::weak_ptr<const mvcc::View> view = machine.view();
  must(machine.put("k", "later"));
  CHECK_FALSE(view.expired());

  results.clear();
  CHECK(view.expired());
}

}  // namespace kvstore::test::streamed_responses_test
