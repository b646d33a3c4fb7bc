#include "driver/log/snapshot_steps.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/no_throw.hpp"

namespace raftkit::driver {

namespace {

using base::no_throw;
using base::not_null;

constexpr std::size_t kCopyBytes = std::size_t{256} << 10;

Error state_machine_failure(const Error& why, bool survives_full_disk) {
  if (why == Errc::damaged || (why == Errc::out_of_space && survives_full_disk)) return why;
  return {Errc::state_machine_failed, why.message()};
}

/// A snapshot goes from the state machine to a file or back; the state machine's failures are
/// another matter than the file's.
struct Side {
  bool is_state_machine = false;
  bool survives_full_disk = false;
};

template <class Call>
auto copy_step(Side side, Call&& call) {
  return no_throw(side.is_state_machine ? Errc::state_machine_failed : Errc::io_error, [&] {
    auto done = call();
    if (!done && side.is_state_machine)
      done = state_machine_failure(done.error(), side.survives_full_disk);
    return done;
  });
}

/// Copies all of it and commits.
Result<void> copy(SnapshotSource& from,
                  Side source,
                  SnapshotSink& to,
                  Side sink,
                  std::uint64_t* bytes = nullptr) {
  std::vector<std::byte> buffer(kCopyBytes);
  while (true) {
    const auto count = copy_step(source, [&] { return from.read(buffer); });
    if (!count) return count.error();
    if (*count == 0) return copy_step(sink, [&] { return to.commit(); });
    auto written = copy_step(sink, [&] { return to.write({buffer.data(), *count}); });
    if (!written) return written;
    if (bytes != nullptr) *bytes += *count;
  }
}

}  // namespace

Result<void> SnapshotSteps::restore(const SnapshotMeta& snapshot) const {
  return no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
    auto source = not_null(Errc::io_error, "SnapshotStore::open", snapshots_.open(snapshot.last));
    if (!source) return std::move(source).error();
    const Side own{true, state_machine_.survives_full_disk()};
    auto sink = not_null(
        Errc::state_machine_failed, "StateMachine::restore", state_machine_.restore(snapshot));
    if (!sink) return state_machine_failure(sink.error(), own.survives_full_disk);
    const auto taken = copy_step(own, [&] { return (*sink)->take_over(**source); });
    if (!taken) return taken.error();
    if (*taken) return copy_step(own, [&] { return (*sink)->commit(); });
    return copy(**source, {}, **sink, own);
  });
}

Result<std::unique_ptr<SnapshotSource>> SnapshotSteps::capture(const SnapshotMeta& snapshot) const {
  return no_throw(Errc::state_machine_failed, [&]() -> Result<std::unique_ptr<SnapshotSource>> {
    auto held = not_null(
        Errc::state_machine_failed, "StateMachine::capture", state_machine_.capture(snapshot));
    if (held || held.error() == Errc::not_supported) return held;
    return state_machine_failure(held.error(), state_machine_.survives_full_disk());
  });
}

Result<void> SnapshotSteps::write(SnapshotSource& held,
                                  const SnapshotMeta& snapshot,
                                  std::uint64_t* bytes) const {
  return no_throw(Errc::io_error, [&]() -> Result<void> {
    auto sink = not_null(Errc::io_error, "SnapshotStore::create", snapshots_.create(snapshot));
    if (!sink) return std::move(sink).error();
    return copy(held, {true, state_machine_.survives_full_disk()}, **sink, {}, bytes);
  });
}

Result<void> SnapshotSteps::save_empty(const SnapshotMeta& snapshot) const {
  const auto empty = capture(snapshot);
  if (!empty) return empty.error();
  const auto restorable = no_throw(Errc::state_machine_failed, [&] {
    return state_machine_.restore(snapshot).transform([](const auto& /*unused sink*/) {});
  });
  return restorable ? write(**empty, snapshot) : restorable;
}

void SnapshotSteps::sync(const SnapshotMeta& snapshot,
                         const std::function<void(Result<void>)>& done) const {
  const auto then = [done,
                     wanted = snapshot.last.index,
                     survives_full_disk =
                         state_machine_.survives_full_disk()](const Result<Index>& durable) {
    // Less than asked for is no failure, but no snapshot either.
    Result<void> outcome;
    if (durable ? *durable < wanted : durable.error() == Errc::not_supported) {
      outcome = Error(Errc::not_supported);
    } else if (!durable) {
      outcome = state_machine_failure(durable.error(), survives_full_disk);
    }
    done(std::move(outcome));
  };
  const auto thrown = no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
    state_machine_.async_sync(then);
    return {};
  });
  if (!thrown) done(thrown);
}

Result<std::unique_ptr<SnapshotSource>> SnapshotSteps::open(NodeId follower,
                                                            SnapshotMeta& wanted,
                                                            const SnapshotMeta& current) const {
  if (current.membership->is_witness(follower)) {
    wanted = current;
    return make_snapshot_source(current, {});
  }
  return no_throw(Errc::state_machine_failed, [&] {
    const bool on_disk = kind_ == StateMachineKind::on_disk;
    auto found = not_null(on_disk ? Errc::state_machine_failed : Errc::io_error,
                          on_disk ? "StateMachine::capture" : "SnapshotStore::open",
                          on_disk ? state_machine_.capture(current) : snapshots_.open(wanted.last));
    if (found) wanted = (*found)->meta();
    return found;
  });
}

}  // namespace raftkit::driver
