#include "rpc/kv/write_room.hpp"

#include <algorithm>
#include <vector>

#include <boost/asio/post.hpp>

#include "rpc/kv/scan.hpp"
#include "rpc/unary_call.hpp"
#include "state_machine/compare.hpp"
#include "state_machine/reads.hpp"

namespace kvstore {

namespace {

/// The ranges whose keys a command loads.
class LoadedRanges {
 public:
  /// Without a `reader`, both branches of each transaction count.
  LoadedRanges(const Command& command, const Reader* reader) : reader_(reader) {
    add(command.put());
    add(command.delete_range());
    add(command.txn());
  }

  [[nodiscard]] bool may_be_large() const {
    constexpr std::size_t few_ranges = 4;
    return ranges.size() > few_ranges || std::ranges::any_of(ranges, [](const auto& each) {
             return !each.range_end().empty() && !each.count_only() && each.limit() != 1;
           });
  }

  std::vector<etcdserverpb::RangeRequest> ranges;

 private:
  void add(const etcdserverpb::PutRequest& request) {
    if (request.prev_kv() || request.ignore_value()) ranges.emplace_back().set_key(request.key());
  }

  void add(const etcdserverpb::DeleteRangeRequest& request) {
    if (!request.prev_kv()) return;
    ranges.emplace_back().set_key(request.key());
    ranges.back().set_range_end(request.range_end());
  }

  void add(const etcdserverpb::TxnRequest& request) {
    const auto met = reader_ == nullptr ? raftkit::Result<bool>(raftkit::Errc::not_found)
                                        : compare_all(*reader_, request);
    for (const bool branch : {true, false}) {
      if (met && *met != branch) continue;
      for (const etcdserverpb::RequestOp& operation :
           branch ? request.success() : request.failure()) {
        if (operation.has_request_range()) ranges.push_back(operation.request_range());
        if (operation.has_request_txn()) add(operation.request_txn());
        add(operation.request_put());
        add(operation.request_delete_range());
      }
    }
  }

  const Reader* reader_;
};

}  // namespace

std::optional<Room> room_for_any_response(const ServiceContext& context,
                                          const Call& call,
                                          const Command& command) {
  const LoadedRanges loaded(command, nullptr);
  if (loaded.ranges.empty()) return Room();
  if (!context.readers.has_room(call.client())) return std::nullopt;
  const auto& awaited = context.state_machine.awaited_responses();
  if (awaited == nullptr) return Room();
  if (loaded.may_be_large()) return std::nullopt;
  Room room = awaited->set_aside(loaded.ranges.size() * context.max_request_bytes);
  return room ? std::optional(std::move(room)) : std::nullopt;
}

void reserve_room(const ServiceContext& context,
                  const std::shared_ptr<Call>& call,
                  std::shared_ptr<const Command> command,
                  std::function<void(Room)> then) {
  const bool may_be_large = LoadedRanges(*command, nullptr).may_be_large();
  Scan scan{call, {}};
  scan.purpose = Readers::Purpose::write;
  scan.key = command->delete_range().key();
  scan.range_end = command->delete_range().range_end();
  if (const auto& awaited = context.state_machine.awaited_responses())
    scan.max_bytes = awaited->max_bytes();
  scan.read = [&context, call, command = std::move(command), then = std::move(then)](Meter& meter) {
    const auto view = context.state_machine.view();
    const ViewReader reader(*view, [&meter] { meter.visit(); });
    // The state machine has the last word on any error.
    for (const auto& each : LoadedRanges(*command, &reader).ranges)
      (void)evaluate(*view, each, &meter);
    Room room;
    if (meter.bytes() > Readers::kSmallBytes)
      room = context.readers.hold(call->client(), meter.bytes());
    boost::asio::post(call->executor(), [then, room] { then(room); });
  };
  if (!may_be_large) return start_scan(context, std::move(scan));
  // This member may not have applied the keys yet that the client has just written elsewhere.
  context.replica.read_index([&context, scan](raftkit::error_code unable) {
    unable ? answer(scan.call, to_status(raftkit::Error(unable))) : start_scan(context, scan);
  });
}

}  // namespace kvstore
