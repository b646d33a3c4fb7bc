// The codec for transports and logs of an embedder.
#include <cstdint>
#include <memory>
#include <string>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include "raftkit/codec.hpp"

#include "support/printing.hpp"
#include "unit/wire/random_messages.hpp"

namespace raftkit::test::public_codec {

namespace {

PersistBatch batch_with_everything() {
  Membership members;
  members.level = 6;
  PersistBatch batch;
  batch.group = GroupId{7};
  batch.hard_state = HardState{Term{2}, NodeId{3}, Index{4}};
  batch.snapshot = SnapshotMeta{{Term{1}, Index{4}}, std::make_shared<const Membership>(members)};
  batch.truncate_from = Index{5};
  batch.append = {{{Term{2}, Index{5}}, EntryType::member_update, Bytes::copy_of("x")}};
  return batch;
}

}  // namespace

TEST_CASE("The public codec keeps every message, and refuses a truncated one", "[wire]") {
  const bool holds = rc::check("any envelope", [](Envelope envelope, std::uint64_t number) {
    envelope.group = GroupId{number};
    envelope.to_member = NodeId{number};
    const Bytes bytes = encode(envelope).value();
    RC_ASSERT(decode_envelope(bytes).value() == envelope);
    RC_ASSERT(
        !decode_envelope(Bytes::copy_of(bytes.view().substr(0, bytes.size() - 1))).has_value());
  });
  CHECK(holds);
}

TEST_CASE("The public codec keeps every field that a log stores", "[wire]") {
  const PersistBatch batch = GENERATE(PersistBatch(), batch_with_everything());

  // A new field of PersistBatch ends the compilation here, until the codec has considered it.
  const auto [group, id, stamp, hard_state, snapshot, truncate_from, append, send_after, sync] =
      decode_persist_batch(encode(batch)).value();

  CHECK(group == batch.group);
  CHECK(hard_state == batch.hard_state);
  CHECK(snapshot == batch.snapshot);
  CHECK(truncate_from == batch.truncate_from);
  CHECK(append == batch.append);
}

TEST_CASE("An encoded batch has the documented bytes, and others are refused", "[wire][format]") {
  const std::string bytes =
      "\x08\x07"
      "\x12\x06\x08\x02\x10\x04\x18\x03"
      "\x1a\x08\x08\x01\x10\x04\x22\x02\x48\x06"
      "\x20\x05"
      "\x2a\x09\x08\x02\x10\x05\x18\x02\x22\x01x";
  const auto refusal = [](const std::string& text) {
    return decode_persist_batch(Bytes::copy_of(text)).error();
  };

  CHECK(encode(batch_with_everything()).view() == bytes);
  CHECK(refusal(bytes.substr(0, bytes.size() - 1)) == Errc::malformed);
  CHECK(refusal(bytes + "\x30\x01") == Errc::not_supported);
  CHECK(refusal("\x2a\x02\x18\x09") == Errc::not_supported);
}

}  // namespace raftkit::test::public_codec
