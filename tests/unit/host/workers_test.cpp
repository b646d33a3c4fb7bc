// The pool that runs the state machines, and the gate around a group's snapshot streams.
#include <array>
#include <future>
#include <thread>

#include <catch2/catch.hpp>

#include "runtime/apply_pool.hpp"
#include "runtime/snapshot_gate.hpp"
#include "support/printing.hpp"
#include "unit/host/parts.hpp"

namespace raftkit::test::workers_test {

using runtime::ApplyPool;
using runtime::SnapshotGate;

/// Runs its functions. Its restores pass the barrier.
class FunctionLane final : public ApplyPool::Lane {
 public:
  Barrier barrier;

 private:
  void work(std::vector<ApplyPool::Job>& jobs) override {
    for (const ApplyPool::Job& job : jobs) {
      const auto* function = std::get_if<std::function<void()>>(&job);
      function != nullptr ? (*function)() : barrier.pass();
    }
  }
};

/// A pool with two threads, and three lanes whose barriers are shut.
struct Pool {
  Pool() {
    for (FunctionLane& lane : lanes)
      lane.barrier.shut();
  }
  Pool(const Pool&) = delete;
  Pool(Pool&&) = delete;
  Pool& operator=(const Pool&) = delete;
  Pool& operator=(Pool&&) = delete;
  ~Pool() {
    for (FunctionLane& lane : lanes)
      lane.barrier.open();
    for (FunctionLane& lane : lanes)
      pool.close(lane);
    pool.stop();
  }

  void add(std::size_t lane, ApplyPool::Job job) {
    pool.add(lanes.at(lane), std::move(job));
    pool.wake();
  }
  void restore(std::size_t lane) { add(lane, ApplyPool::Restore{}); }
  /// Returns whether the lane runs a new job within 30 s.
  bool drains(std::size_t lane) {
    const auto ran = std::make_shared<std::promise<void>>();
    add(lane, [ran] { ran->set_value(); });
    return ran->get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready;
  }

  std::array<FunctionLane, 3> lanes;
  std::vector<int> order;
  ApplyPool pool{2, {}};
};

TEST_CASE_METHOD(Pool, "A blocked lane keeps its order and holds one thread", "[host][pool]") {
  add(0, [this] {
    lanes[0].barrier.pass();
    order.push_back(1);
  });
  lanes[0].barrier.await_waiting(1);

  add(0, [this] { order.push_back(2); });
  pool.run_here(lanes[0], [this] { order.push_back(3); });

  CHECK(drains(1));
  CHECK(order.empty());
  lanes[0].barrier.open();
  CHECK(drains(0));
  CHECK(order == std::vector{1, 2, 3});
}

TEST_CASE_METHOD(Pool,
                 "Commands can wait for more, but a read behind them cannot",
                 "[host][pool]") {
  pool.hold(lanes[0], {});
  CHECK(drains(1));
  CHECK(lanes[0].barrier.waiting() == 0);

  add(0, [] {});

  lanes[0].barrier.await_waiting(1);
}

TEST_CASE_METHOD(Pool, "The commands of each lane wait for their own delay", "[host][pool]") {
  using enum driver::ApplyDelay;
  pool.hold(lanes[0], {});
  pool.hold(lanes[1], {});
  CHECK_FALSE(pool.wake());
  pool.hurry(lanes[1], few_milliseconds);
  CHECK(pool.wake());
  CHECK(drains(2));
  CHECK(lanes[1].barrier.waiting() == 0);

  pool.release(few_milliseconds);
  pool.wake();
  lanes[1].barrier.await_waiting(1);
  CHECK(drains(2));
  CHECK(lanes[0].barrier.waiting() == 0);

  GENERATE(true, false) ? pool.release(until_tick) : pool.hurry(lanes[0], none);
  pool.wake();
  lanes[0].barrier.await_waiting(1);
}

TEST_CASE_METHOD(Pool, "Restores leave one thread to the other lanes", "[host][pool]") {
  restore(0);
  lanes[0].barrier.await_waiting(1);

  restore(1);

  CHECK(drains(2));
  CHECK(lanes[1].barrier.waiting() == 0);
  lanes[1].barrier.open();
  lanes[0].barrier.open();
  CHECK(drains(1));
}

TEST_CASE_METHOD(Pool, "A lane that blocks after its restore lets others restore", "[host][pool]") {
  lanes[0].barrier.open();
  lanes[1].barrier.open();
  pool.add(lanes[0], ApplyPool::Restore{});
  add(0, [this] { lanes[2].barrier.pass(); });
  lanes[2].barrier.await_waiting(1);

  restore(1);

  CHECK(drains(1));
}

TEST_CASE_METHOD(Pool, "Spare threads stand in for lanes that block for long", "[host][pool]") {
  lanes[2].barrier.open();
  for (const std::size_t lane : {0U, 1U, 2U}) {
    restore(lane);
    pool.tick(1);
    pool.wake();
    if (lane < 2) lanes.at(lane).barrier.await_waiting(1);
  }

  CHECK(drains(2));
}

TEST_CASE_METHOD(Pool,
                 "A snapshot that blocks delays only the writes of its lane",
                 "[host][pool]") {
  pool.write(lanes[0], [this] { lanes[0].barrier.pass(); });
  lanes[0].barrier.await_waiting(1);
  pool.write(lanes[0], [this] { order.push_back(0); });
  const auto written = std::make_shared<std::promise<void>>();
  pool.write(lanes[1], [written] { written->set_value(); });

  pool.tick(1);

  CHECK(written->get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready);
  CHECK(order.empty());
}

TEST_CASE("A pool of one thread opens one state machine at a time", "[host][pool]") {
  Barrier barrier;
  barrier.shut();
  std::promise<void> second;
  const auto has_run = second.get_future();
  ApplyPool pool(1, {});
  pool.write([&] { barrier.pass(); });
  barrier.await_waiting(1);

  pool.write([&] { second.set_value(); });
  pool.tick(1);

  CHECK(has_run.wait_for(std::chrono::milliseconds(200)) == std::future_status::timeout);
  barrier.open();
  has_run.wait();
  pool.stop();
}

TEST_CASE_METHOD(Pool, "An idle lane runs a job on the caller's thread", "[host][pool]") {
  std::thread::id thread;

  pool.run_here(lanes[0], [&thread] { thread = std::this_thread::get_id(); });

  CHECK(thread == std::this_thread::get_id());
}

TEST_CASE_METHOD(Pool, "A closed lane drops its waiting and its later jobs", "[host][pool]") {
  const auto held = std::make_shared<int>();
  pool.add(lanes[0], [this, held] { order.push_back(1); });

  pool.close(lanes[0]);
  add(0, [this, held] { order.push_back(2); });
  pool.run_here(lanes[0], [this, held] { order.push_back(3); });

  CHECK(held.use_count() == 1);
  CHECK(drains(1));
  CHECK(order.empty());
}

TEST_CASE_METHOD(Pool, "Closing a lane waits for the snapshot that it writes", "[host][pool]") {
  add(0, [this] {
    pool.write(lanes[0], [this] {
      lanes[0].barrier.pass();
      order.push_back(1);
    });
  });
  lanes[0].barrier.await_waiting(1);
  CHECK(drains(0));

  auto closed = std::async(std::launch::async, [this] {
    pool.close(lanes[0]);
    return order;
  });
  CHECK(drains(1));
  lanes[0].barrier.open();

  CHECK(closed.get() == std::vector{1});
}

// --- the gate

struct Gated {
  /// Returns a guarded sink, whose commit passes the barrier.
  SnapshotGate::Sink sink() {
    const auto create = [this]() -> SnapshotGate::Sink {
      ++created;
      return make_snapshot_sink([this](const std::string&) -> Result<void> {
        barrier.pass();
        return {};
      });
    };
    return gate->guard({Term{2}, Index{5}}, create, slot);
  }
  SnapshotGate::Source source() {
    return gate->guard(make_snapshot_source({{Term{2}, Index{5}}, nullptr}, Bytes::copy_of("abc")));
  }
  void close() {
    gate->close([this] { is_closed = true; });
  }

  std::shared_ptr<SnapshotGate> gate = std::make_shared<SnapshotGate>();
  std::shared_ptr<int> slot = std::make_shared<int>();
  Barrier barrier;
  int created = 0;
  std::atomic<bool> is_closed = false;
  std::array<std::byte, 2> buffer{};
};

TEST_CASE_METHOD(Gated, "An open gate passes calls and errors on", "[host][gate]") {
  CHECK(source().value()->read(buffer).value() == 2);
  CHECK(sink().value()->commit());
  CHECK(slot.use_count() == 1);
  CHECK(gate->guard(SnapshotGate::Source(Errc::not_found)).error() == Errc::not_found);
}

TEST_CASE_METHOD(Gated, "The streams of a closed gate are gone, and calls fail", "[host][gate]") {
  const auto reading = source().value();
  const auto writing = sink().value();

  close();
  gate.reset();

  CHECK(is_closed);
  CHECK(slot.use_count() == 1);
  CHECK(reading->read(buffer).error() == Errc::stopped);
  CHECK(reading->meta().last.index == Index{5});
  CHECK(writing->write(buffer).error() == Errc::stopped);
  CHECK(writing->commit().error() == Errc::stopped);
}

TEST_CASE_METHOD(Gated, "A closed gate opens no stream", "[host][gate]") {
  close();

  CHECK(source().error() == Errc::stopped);
  CHECK(sink().error() == Errc::stopped);
  CHECK(created == 0);
}

TEST_CASE_METHOD(Gated, "A gate closes only when the running call has returned", "[host][gate]") {
  const auto writing = sink().value();
  barrier.shut();
  auto committed = std::async(std::launch::async, [&] { return writing->commit(); });
  barrier.await_waiting(1);

  close();

  CHECK_FALSE(is_closed);
  CHECK(slot.use_count() == 2);
  barrier.open();
  CHECK(committed.get());
  CHECK(is_closed);
  CHECK(slot.use_count() == 1);
}

}  // namespace raftkit::test::workers_test
