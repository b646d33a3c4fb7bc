#include "runtime/snapshot_room.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::runtime {
namespace {

class RoomCheckingSink final : public SnapshotSink {
 public:
  RoomCheckingSink(SnapshotStore& store,
                   bool is_copied,
                   std::function<void(const Error&)> on_no_space)
      : store_(store), is_copied_(is_copied), on_no_space_(std::move(on_no_space)) {}

  Result<void> open(const SnapshotRequest& request) {
    estimate_ = std::min(request.state_bytes, kLargestEstimate);
    if (auto room = check(estimate_); !room) return room;
    auto sink =
        base::not_null(Errc::io_error, "SnapshotStore::create", store_.create(request.snapshot));
    if (!sink) return std::move(sink).error();
    sink_ = *std::move(sink);
    return {};
  }

  Result<void> write(std::span<const std::byte> bytes) override {
    if (auto room = check(bytes.size()); !room) return room;
    written_ += bytes.size();
    return sink_->write(bytes);
  }

  Result<void> commit() override {
    const auto room = check(0);
    return room ? sink_->commit() : room;
  }

 private:
  static constexpr std::uint64_t kLargestEstimate = std::uint64_t{1} << 60;
  /// For the log and the state machine's buffers. A small snapshot needs less.
  static constexpr std::uint64_t kLargestMargin = std::uint64_t{32} << 20;

  Result<void> check(std::uint64_t more) {
    const auto free = store_.free_bytes();
    if (!outcome_ || !free) return outcome_;
    const std::uint64_t file = written_ + more;
    const std::uint64_t state = estimate_ > 0 ? estimate_ : file;
    const std::uint64_t needed = file + (is_copied_ ? state : 0) + std::min(state, kLargestMargin);
    if (*free >= needed - written_) return {};
    outcome_ =
        Error(Errc::out_of_space,
              "the snapshot needs at least " + std::to_string(needed) +
                  " bytes of free disk space, but there are " + std::to_string(*free + written_));
    on_no_space_(outcome_.error());
    return outcome_;
  }

  SnapshotStore& store_;
  const bool is_copied_;
  const std::function<void(const Error&)> on_no_space_;
  std::unique_ptr<SnapshotSink> sink_;
  std::uint64_t estimate_ = 0;
  std::uint64_t written_ = 0;
  Result<void> outcome_;
};

}  // namespace

Result<std::unique_ptr<SnapshotSink>> create_if_room(
    SnapshotStore& store,
    const SnapshotRequest& request,
    bool is_copied,
    std::function<void(const Error&)> on_no_space) {
  auto sink = std::make_unique<RoomCheckingSink>(store, is_copied, std::move(on_no_space));
  if (auto opened = sink->open(request); !opened) return std::move(opened).error();
  return sink;
}

bool takes_files_over(const StateMachine& machine) {
  const auto has = base::no_throw(Errc::state_machine_failed,
                                  [&]() -> Result<bool> { return machine.has_file_snapshots(); });
  return has && *has;
}

}  // namespace raftkit::runtime
