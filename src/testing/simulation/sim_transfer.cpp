// Snapshots on their way from one simulated node to another.
#include <utility>

#include "testing/simulation/checks/sim_traffic.hpp"
#include "testing/simulation/sim_transport.hpp"
#include "wire/snapshot_records.hpp"

namespace raftkit::testing {

namespace {

/// What a membership in a message has to survive.
Result<Envelope> through_wire(Envelope envelope, std::size_t max_bytes) {
  wire::EncodedMessage encoded;
  if (auto done = wire::Encoder(max_bytes).encode(std::move(envelope), encoded); !done)
    return std::move(done).error();
  const auto head = std::as_bytes(std::span(encoded.head));
  return wire::Decoder(max_bytes).decode({encoded.group, head, {}, nullptr});
}

using Record = std::vector<std::byte>;
using wire::RecordKind;

constexpr wire::ConnectionSeed kSeed{7};

Record make_record(std::uint64_t position, std::span<const std::byte> body) {
  const auto kind = body.empty() ? RecordKind::end : RecordKind::chunk;
  const auto header = wire::encode_record(kind, position, body, kSeed);
  Record record(header.begin(), header.end());
  record.append_range(body);
  return record;
}

}  // namespace

struct SimTransport::Transfer {
  /// What the other end of a snapshot's connection does; `position` is where the record belongs.
  Result<void> take(std::span<const std::byte> record, std::uint64_t position) const {
    if (sink == nullptr) return Error(Errc::peer_unreachable, "the connection broke");
    const auto header = wire::decode_record_header(record.first(wire::kRecordHeaderBytes), kSeed);
    if (!header) return header.error();
    const auto body = record.subspan(wire::kRecordHeaderBytes);
    if (auto checked = wire::check_record_body(*header, body); !checked) return checked;
    if (header->position != position)
      return Error(Errc::malformed, "a part of the snapshot is missing");
    return header->kind == RecordKind::end ? sink->commit() : sink->write(body);
  }

  NodeId to;
  Envelope envelope;
  std::unique_ptr<SnapshotSource> source;
  std::function<void(Result<void>)> done;
  std::unique_ptr<SnapshotSink> sink;
  std::optional<SimProcess::Door> receiver;  // once it has let the sender in
  StoreId receiver_store;
  std::uint64_t sent = 0;   // bytes of the content
  std::uint64_t steps = 0;  // that the receiver has taken
  bool carries_groups = false;
  bool is_over = false;
};

void SimTransport::send_snapshot(Envelope envelope,
                                 std::unique_ptr<SnapshotSource> source,
                                 std::function<void(Result<void>)> done) {
  const NodeId to = envelope.to;
  require(!transfers_.contains(to), "snapshot slots: two snapshots are captured for host ", to);
  handler_.sends_snapshot(envelope, *source, transfers_.size());
  auto transfer = std::make_shared<Transfer>();
  transfer->to = to;
  transfer->envelope = std::move(envelope);
  transfer->source = std::move(source);
  transfer->done = std::move(done);
  transfers_[to] = transfer;
  begin_transfer(transfer);
}

void SimTransport::ask_receiver(const TransferPtr& transfer,
                                SimTime on_the_way,
                                std::function<Result<void>(SimTransport&)> at_receiver,
                                std::function<void()> then) {
  // Whatever gets lost on the way, or in a process that was stopped.
  const auto is_answered = std::make_shared<bool>(false);
  process_.post(kTransferTimeout, [this, transfer, is_answered] {
    if (!*is_answered)
      end_transfer(transfer,
                   Error(Errc::timed_out, "idle timeout: the peer has stopped sending data"));
  });
  process_.post(
      on_the_way + network_.delay(identity_.node, transfer->to),
      [this, transfer, is_answered, at_receiver = std::move(at_receiver), then = std::move(then)] {
        if (network_.is_cut(identity_.node, transfer->to) || !network_.has_power(transfer->to))
          return;
        const auto found = directory_.find(transfer->to);
        const bool is_same =
            found != directory_.end() && (!transfer->receiver || transfer->receiver->is_alive());
        if (!is_same) {
          *is_answered = true;
          return end_transfer(transfer, Error(Errc::peer_unreachable, "the connection broke"));
        }
        SimTransport& receiver = *found->second;
        receiver.process_.run([this,
                               home = process_.door(),
                               back = network_.delay(transfer->to, identity_.node),
                               &receiver,
                               transfer,
                               is_answered,
                               at_receiver,
                               then] {
          if (transfer->is_over) return;
          auto outcome = at_receiver(receiver);
          receiver.await_more(transfer);
          home.post(back, [this, transfer, is_answered, outcome = std::move(outcome), then] {
            if (network_.is_cut(transfer->to, identity_.node)) return;
            *is_answered = true;
            if (!outcome) return end_transfer(transfer, outcome);
            if (!transfer->is_over) then();
          });
        });
      });
}

/// A frozen sender does not end its transfer, so the receiver has a timeout of its own.
void SimTransport::await_more(const TransferPtr& transfer) {
  process_.post(kTransferTimeout, [weak = std::weak_ptr(transfer), step = ++transfer->steps] {
    if (const auto idle = weak.lock(); idle != nullptr && idle->steps == step) idle->sink.reset();
  });
}

void SimTransport::begin_transfer(const TransferPtr& transfer) {
  ask_receiver(
      transfer,
      SimTime(0),
      [transfer,
       self = Introduction{identity_.node,
                           identity_.store,
                           handler_.knows_up_to(),
                           identity_.peer_urls,
                           groups_ != nullptr}](SimTransport& receiver) -> Result<void> {
        Introduction sender = self;
        sender.is_host = transfer->carries_groups = self.is_host && receiver.groups_ != nullptr;
        if (auto admitted = receiver.handler_.admit(sender); !admitted) return admitted;
        if (!sender.is_host && wire::needs_groups(transfer->envelope)) return Errc::not_supported;
        transfer->receiver = receiver.process_.door();
        transfer->receiver_store = receiver.identity_.store;
        return {};
      },
      [this, transfer] {
        const Introduction receiver{
            transfer->to, transfer->receiver_store, {}, {}, transfer->carries_groups};
        if (auto admitted = handler_.admit(receiver); !admitted)
          return end_transfer(transfer, admitted);
        announce_transfer(transfer);
      });
}

void SimTransport::announce_transfer(const TransferPtr& transfer) {
  ask_receiver(
      transfer,
      SimTime(0),
      [transfer](SimTransport& receiver) -> Result<void> {
        auto envelope = through_wire(transfer->envelope, kMaxMessageBytes);
        if (!envelope) return std::move(envelope).error();
        auto sink = receiver.handler_.accept_snapshot(*envelope);
        if (!sink) return std::move(sink).error();
        transfer->sink = *std::move(sink);
        transfer->envelope = *std::move(envelope);
        return {};
      },
      [this, transfer] { send_chunk(transfer); });
}

void SimTransport::send_chunk(const TransferPtr& transfer) {
  const std::size_t slow_bytes = handler_.slow_chunk_bytes(transfer->envelope.group);
  std::vector<std::byte> chunk(slow_bytes > 0 ? slow_bytes : kChunkBytes);
  const auto count = transfer->source->read(chunk);
  if (!count) return end_transfer(transfer, count.error());
  chunk.resize(*count);
  const bool is_end = chunk.empty();
  const std::uint64_t position = std::exchange(transfer->sent, transfer->sent + chunk.size());
  constexpr std::size_t kBytesPerMicrosecond = 10;
  const SimTime on_the_way =
      network_.transmit(identity_.node, transfer->to, chunk.size()) +
      seconds(slow_bytes > 0 ? 4 : 0) +
      (is_end ? handler_.snapshot_time() : microseconds(chunk.size() / kBytesPerMicrosecond));
  ask_receiver(
      transfer,
      on_the_way,
      [this,
       transfer,
       is_end,
       position,
       store = identity_.store,
       record = make_record(position, chunk)](SimTransport& receiver) -> Result<void> {
        if (!is_end) receiver.handler_.stores_snapshot_content();
        Record arrived = record;
        network_.take_record(arrived);
        const bool is_damaged = arrived != record;
        auto taken = transfer->take(arrived, position);
        require(!is_damaged || !taken, "snapshots: a damaged part of a snapshot was accepted");
        marks_.hit_if(is_damaged, "snapshot: damaged on its way, and refused");
        if (taken && is_end) receiver.handler_.on_message(transfer->envelope, store);
        return taken;
      },
      [this, transfer, is_end] {
        if (is_end) return end_transfer(transfer, {});
        send_chunk(transfer);
      });
}

void SimTransport::end_transfer(const TransferPtr& transfer, const Result<void>& outcome) {
  if (std::exchange(transfer->is_over, true)) return;
  transfer->source.reset();
  transfer->sink.reset();
  transfers_.erase(transfer->to);
  handler_.sent_snapshot(transfer->envelope, outcome);
  transfer->done(outcome);
}

// Sources are the state machine's, and must not outlive it; who else holds the transfer finds it
// over.
void SimTransport::abandon_transfers() {
  for (auto& [to, transfer] : transfers_) {
    transfer->is_over = true;
    transfer->source.reset();
    transfer->sink.reset();
  }
}

}  // namespace raftkit::testing
