#include "wire/notices.hpp"

#include "wire/codec_checks.hpp"
#include "wire/raftkit.pb.h"

namespace raftkit::wire {

std::size_t size_bytes(const Notices& notices) {
  return kMessageOverheadBytes + notices.body.size();
}

void encode(const Notices& notices, EncodedMessage& encoded) {
  encoded.clear();
  encoded.message_class = MessageClass::control;
  encoded.group = {};
  proto::Notices head;
  head.set_from(notices.from.value);
  head.set_to(notices.to.value);
  (void)head.AppendToString(&encoded.head);  // fails only beyond 2 GiB
  if (!notices.body.empty()) encoded.payloads.push_back(notices.body);
  encoded.bytes = encoded.head.size() + notices.body.size();
}

Result<Notices> decode_notices(const ReceivedMessage& received) {
  proto::Notices head;
  if (!head.ParseFromArray(received.head.data(), static_cast<int>(received.head.size())))
    return Error(Errc::malformed, "the head of the notices is not a valid protocol buffer");
  if (head.from() == 0 || head.to() == 0)
    return Error(Errc::malformed, "the notices have no sender or no receiver");
  return Notices{NodeId{head.from()},
                 NodeId{head.to()},
                 received.owner != nullptr ? Bytes::aliasing(received.owner, received.payloads)
                                           : Bytes::copy_of(received.payloads)};
}

}  // namespace raftkit::wire
