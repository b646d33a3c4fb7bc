#include "transport/peer/message_source.hpp"

#include <utility>

namespace raftkit::transport {

namespace {

/// Hands the next message of this class to the writer. Returns nothing if the source has none.
std::optional<Result<void>> begin_one(wire::FrameWriter& writer,
                                      MessageSource& source,
                                      MessageClass message_class) {
  if (const auto envelope = source.next(message_class)) return writer.begin(*envelope);
  if (message_class != MessageClass::control) return std::nullopt;
  if (const auto notices = source.next_notices()) return writer.begin(*notices);
  return std::nullopt;
}

/// Lets the writer begin whatever it can take.
void begin_next(wire::FrameWriter& writer, MessageSource& source) {
  for (const auto message_class : {MessageClass::control, MessageClass::bulk}) {
    while (!writer.is_busy(message_class)) {
      auto begun = begin_one(writer, source, message_class);
      if (!begun) break;
      if (!*begun) source.on_refused(std::move(*begun).error());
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
