#include "wire/notices.hpp"

#include <utility>

#include "base/protobuf_wire.hpp"
#include "wire/codec_checks.hpp"

namespace raftkit::wire {

std::size_t size_bytes(const Notices& notices) {
  return kMessageOverheadBytes + notices.body.size();
}

void encode(const Notices& notices, EncodedMessage& encoded) {
  encoded.clear();
  encoded.message_class = MessageClass::control;
  encoded.group = {};
  base::ProtoWriter head(std::move(encoded.head));
  head.fixed64(1, notices.from.value);
  head.fixed64(2, notices.to.value);
  encoded.head = head.take();
  if (!notices.body.empty()) encoded.payloads.push_back(notices.body);
  encoded.bytes = encoded.head.size() + notices.body.size();
}

Result<Notices> decode_notices(const ReceivedMessage& received) {
  Notices notices;
  base::ProtoReader head(
      {reinterpret_cast<const char*>(received.head.data()), received.head.size()});
  while (const auto field = head.next()) {
    if (field == 1) notices.from = NodeId{head.number()};
    if (field == 2) notices.to = NodeId{head.number()};
  }
  if (head.failed())
    return Error(Errc::malformed, "the head of the notices is not a valid protocol buffer");
  if (notices.from == NodeId{0} || notices.to == NodeId{0})
    return Error(Errc::malformed, "the notices have no sender or no receiver");
  notices.body = received.owner != nullptr ? Bytes::aliasing(received.owner, received.payloads)
                                           : Bytes::copy_of(received.payloads);
  return notices;
}

}  // namespace raftkit::wire
