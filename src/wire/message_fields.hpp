// Which member of each message is which field of raftkit.proto, for the encoder and the decoder.
#pragma once

#include <array>
#include <concepts>
#include <cstdint>
#include <type_traits>
#include <variant>

#include "raftkit/message.hpp"

#include "wire/raftkit.pb.h"

namespace raftkit::wire {

/// The field of the envelope that holds each alternative of Message.
inline constexpr std::array<std::uint32_t, std::variant_size_v<Message>> kMessageFields = {
    proto::Envelope::kVoteRequestFieldNumber,
    proto::Envelope::kVoteResponseFieldNumber,
    proto::Envelope::kAppendRequestFieldNumber,
    proto::Envelope::kAppendResponseFieldNumber,
    proto::Envelope::kHeartbeatRequestFieldNumber,
    proto::Envelope::kHeartbeatResponseFieldNumber,
    proto::Envelope::kSnapshotRequestFieldNumber,
    proto::Envelope::kTransferRequestFieldNumber,
    proto::Envelope::kTimeoutNowFieldNumber,
    proto::Envelope::kProposeRequestFieldNumber,
    proto::Envelope::kProposeResponseFieldNumber,
    proto::Envelope::kReadIndexRequestFieldNumber,
    proto::Envelope::kReadIndexResponseFieldNumber};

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
  using Proto = proto::Envelope;
  io.fixed(Proto::kFromFieldNumber, envelope.from.value);
  io.fixed(Proto::kToFieldNumber, envelope.to.value);
  io.number(Proto::kTermFieldNumber, envelope.term.value);
  io.fixed(Proto::kFromMemberFieldNumber, envelope.from_member.value);
  io.fixed(Proto::kToMemberFieldNumber, envelope.to_member.value);
  io.bytes(Proto::kReportFieldNumber, envelope.report);
}

void map_fields(auto& io, MaybeConst<VoteRequest> auto& request) {
  using Proto = proto::VoteRequest;
  io.number(Proto::kKindFieldNumber, request.kind);
  io.number(Proto::kLastTermFieldNumber, request.last.term.value);
  io.number(Proto::kLastIndexFieldNumber, request.last.index.value);
  io.number(Proto::kPriorityFieldNumber, request.priority);
}

void map_fields(auto& io, MaybeConst<VoteResponse> auto& response) {
  using Proto = proto::VoteResponse;
  io.number(Proto::kKindFieldNumber, response.kind);
  io.number(Proto::kGrantedFieldNumber, response.granted);
  io.number(Proto::kCommitTermFieldNumber, response.commit.term.value);
  io.number(Proto::kCommitIndexFieldNumber, response.commit.index.value);
  io.number(Proto::kOutranksFieldNumber, response.outranks);
}

void map_fields(auto& io, MaybeConst<AppendRequest> auto& request) {
  using Proto = proto::AppendRequest;
  io.number(Proto::kPreviousTermFieldNumber, request.previous.term.value);
  io.number(Proto::kPreviousIndexFieldNumber, request.previous.index.value);
  io.number(Proto::kCommitFieldNumber, request.commit.value);
  io.entries(Proto::kEntryTermsFieldNumber,
             ListFields{Proto::kEntryTypesFieldNumber, Proto::kPayloadBytesFieldNumber},
             request);
}

void map_fields(auto& io, MaybeConst<AppendResponse> auto& response) {
  using Proto = proto::AppendResponse;
  io.number(Proto::kIndexFieldNumber, response.index.value);
  if (!io.has(Proto::kRejectedFieldNumber, response.rejection)) return;
  io.number(Proto::kHintTermFieldNumber, response.rejection->hint.term.value);
  io.number(Proto::kHintIndexFieldNumber, response.rejection->hint.index.value);
}

void map_fields(auto& io, MaybeConst<HeartbeatRequest> auto& request) {
  using Proto = proto::HeartbeatRequest;
  io.number(Proto::kCommitFieldNumber, request.commit.value);
  io.number(Proto::kReadRoundFieldNumber, request.read_round);
  io.number(Proto::kToWitnessFieldNumber, request.to_witness);
}

void map_fields(auto& io, MaybeConst<HeartbeatResponse> auto& response) {
  using Proto = proto::HeartbeatResponse;
  io.number(Proto::kReadRoundFieldNumber, response.read_round);
  io.number(Proto::kWantsStateFieldNumber, response.wants_state.value);
}

void map_fields(auto& io, MaybeConst<SnapshotRequest> auto& request) {
  using Proto = proto::SnapshotRequest;
  io.number(Proto::kLastTermFieldNumber, request.snapshot.last.term.value);
  io.number(Proto::kLastIndexFieldNumber, request.snapshot.last.index.value);
  io.membership(Proto::kMembershipFieldNumber, request.snapshot.membership);
  io.number(Proto::kStateBytesFieldNumber, request.state_bytes);
}

void map_fields(auto& io, MaybeConst<TransferRequest> auto& request) {
  io.fixed(proto::TransferRequest::kTargetFieldNumber, request.target.value);
}

void map_fields(auto& /*io*/, MaybeConst<TimeoutNow> auto& /*order*/) {}

void map_fields(auto& io, MaybeConst<ProposeRequest> auto& request) {
  using Proto = proto::ProposeRequest;
  io.fixed(Proto::kIncarnationFieldNumber, request.tag.incarnation);
  io.number(Proto::kSequenceFieldNumber, request.tag.sequence);
  io.payloads(ListFields{Proto::kEntryTypesFieldNumber, Proto::kPayloadBytesFieldNumber},
              request.proposals);
}

void map_fields(auto& io, MaybeConst<ProposeResponse> auto& response) {
  using Proto = proto::ProposeResponse;
  io.fixed(Proto::kIncarnationFieldNumber, response.tag.incarnation);
  io.number(Proto::kSequenceFieldNumber, response.tag.sequence);
  if (!io.has(Proto::kAppendedFieldNumber, response.first)) return;
  io.number(Proto::kFirstTermFieldNumber, response.first->term.value);
  io.number(Proto::kFirstIndexFieldNumber, response.first->index.value);
}

void map_fields(auto& io, MaybeConst<ReadIndexRequest> auto& request) {
  using Proto = proto::ReadIndexRequest;
  io.number(Proto::kReadFieldNumber, request.read.value);
  io.number(Proto::kReaderTermFieldNumber, request.reader_term.value);
}

void map_fields(auto& io, MaybeConst<ReadIndexResponse> auto& response) {
  using Proto = proto::ReadIndexResponse;
  io.number(Proto::kReadFieldNumber, response.read.value);
  io.number(Proto::kIndexFieldNumber, response.index.value);
}

}  // namespace raftkit::wire
