#include "transport/peer/message_source.hpp"

#include <utility>

namespace raftkit::transport {

namespace {

/// Lets the writer begin whatever it can take.
void begin_next(wire::FrameWriter& writer, MessageSource& source) {
  for (const auto message_class : {MessageClass::control, MessageClass::bulk}) {
    while (!writer.is_busy(message_class)) {
      auto envelope = source.next(message_class);
      if (!envelope) break;
      if (auto begun = writer.begin(*std::move(envelope)); !begun)
        source.on_refused(std::move(begun).error());
    }
  }
  if (writer.is_exchange_busy()) return;
  if (auto exchange = source.next_exchange()) writer.begin(*std::move(exchange));
}

}  // namespace

void gather(wire::WriteBatch& batch, wire::FrameWriter& writer, MessageSource& source) {
  std::size_t bulk_bytes = 0;
  std::size_t exchange_bytes = 0;
  while (batch.bytes() < kWriteBytes) {
    begin_next(writer, source);
    const std::size_t before = batch.bytes();
    const bool has_bulk = writer.is_busy(MessageClass::bulk);
    if (writer.is_busy(MessageClass::control)) {
      writer.write_frame(MessageClass::control, batch);
    } else if (writer.is_exchange_busy() && (!has_bulk || exchange_bytes <= bulk_bytes)) {
      writer.write_exchange_frame(batch);
      exchange_bytes += batch.bytes() - before;
    } else if (has_bulk) {
      writer.write_frame(MessageClass::bulk, batch);
      bulk_bytes += batch.bytes() - before;
    } else {
      return;
    }
  }
}

}  // namespace raftkit::transport
