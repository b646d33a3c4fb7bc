// Which member of each message is which field of raftkit.proto, for the encoder and the decoder.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <type_traits>
#include <variant>

#include "raftkit/message.hpp"

namespace raftkit::wire {

/// The field of the envelope that holds each alternative of Message.
inline constexpr std::array<std::uint32_t, std::variant_size_v<Message>> kMessageFields = {
    16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28};

/// No field below has a higher number.
inline constexpr std::uint32_t kLastField = 6;

/// The fields of the packed lists that describe entries or proposals.
struct ListFields {
  std::uint32_t types;
  std::uint32_t lengths;
};

template <class Given, class Kind>
concept MaybeConst = std::same_as<std::remove_const_t<Given>, Kind>;

// Each function names the fields in ascending order. `io` writes or reads them.

void map_fields(auto& io, MaybeConst<Envelope> auto& envelope) {
  io.fixed(1, envelope.from.value);
  io.fixed(2, envelope.to.value);
  io.number(3, envelope.term.value);
  io.fixed(4, envelope.from_member.value);
  io.fixed(5, envelope.to_member.value);
  io.bytes(6, envelope.report);
}

void map_fields(auto& io, MaybeConst<VoteRequest> auto& request) {
  io.number(1, request.kind);
  io.number(2, request.last.term.value);
  io.number(3, request.last.index.value);
  io.number(4, request.priority);
}

void map_fields(auto& io, MaybeConst<VoteResponse> auto& response) {
  io.number(1, response.kind);
  io.number(2, response.granted);
  io.number(3, response.commit.term.value);
  io.number(4, response.commit.index.value);
  io.number(5, response.outranks);
}

void map_fields(auto& io, MaybeConst<AppendRequest> auto& request) {
  io.number(1, request.previous.term.value);
  io.number(2, request.previous.index.value);
  io.number(3, request.commit.value);
  io.entries(4, ListFields{5, 6}, request);
}

void map_fields(auto& io, MaybeConst<AppendResponse> auto& response) {
  io.number(1, response.index.value);
  if (!io.has(2, response.rejection)) return;
  io.number(3, response.rejection->hint.term.value);
  io.number(4, response.rejection->hint.index.value);
}

void map_fields(auto& io, MaybeConst<HeartbeatRequest> auto& request) {
  io.number(1, request.commit.value);
  io.number(2, request.read_round);
  io.number(3, request.to_witness);
}

void map_fields(auto& io, MaybeConst<HeartbeatResponse> auto& response) {
  io.number(1, response.read_round);
  io.number(2, response.wants_state.value);
}

void map_fields(auto& io, MaybeConst<SnapshotRequest> auto& request) {
  io.number(1, request.snapshot.last.term.value);
  io.number(2, request.snapshot.last.index.value);
  io.membership(3, request.snapshot.membership);
  io.number(4, request.state_bytes);
}

void map_fields(auto& io, MaybeConst<TransferRequest> auto& request) {
  io.fixed(1, request.target.value);
}

void map_fields(auto& /*io*/, MaybeConst<TimeoutNow> auto& /*order*/) {}

void map_fields(auto& io, MaybeConst<ProposeRequest> auto& request) {
  io.fixed(1, request.tag.incarnation);
  io.number(2, request.tag.sequence);
  io.payloads(ListFields{3, 4}, request.proposals);
}

void map_fields(auto& io, MaybeConst<ProposeResponse> auto& response) {
  io.fixed(1, response.tag.incarnation);
  io.number(2, response.tag.sequence);
  if (!io.has(3, response.first)) return;
  io.number(4, response.first->term.value);
  io.number(5, response.first->index.value);
}

void map_fields(auto& io, MaybeConst<ReadIndexRequest> auto& request) {
  io.number(1, request.read.value);
  io.number(2, request.reader_term.value);
}

void map_fields(auto& io, MaybeConst<ReadIndexResponse> auto& response) {
  io.number(1, response.read.value);
  io.number(2, response.index.value);
}

}  // namespace raftkit::wire
