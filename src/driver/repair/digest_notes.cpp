#include "driver/repair/digest_notes.hpp"

#include <algorithm>
#include <set>

#include "base/protobuf_wire.hpp"

namespace raftkit::driver {

namespace {

// The lower field numbers are those of a Member.
constexpr std::uint32_t kNoteKind = 32;
constexpr std::uint32_t kNoteRound = 33;
constexpr std::uint32_t kNoteMember = 34;
constexpr std::uint32_t kNoteVersion = 35;
constexpr std::uint32_t kNoteDigest = 36;
constexpr std::uint32_t kNoteIndex = 37;
constexpr std::uint32_t kNoteHasMajority = 38;
constexpr std::uint32_t kNoteAgreeing = 39;
constexpr std::uint32_t kNoteDiffering = 40;
constexpr std::uint32_t kNoteOrigin = 41;
constexpr std::uint32_t kNoteSince = 42;

constexpr auto kNoteKinds = static_cast<std::uint64_t>(DigestNote::Kind::verdict);

}  // namespace

Proposal DigestNote::to_proposal() const {
  base::ProtoWriter out;
  out.varint(kNoteKind, static_cast<std::uint64_t>(kind) + (is_of_results ? kNoteKinds : 0));
  out.varint(kNoteRound, round);
  out.varint(kNoteMember, member.value);
  out.varint(kNoteVersion, version);
  out.varint(kNoteDigest, digest);
  out.varint(kNoteOrigin, origin.value);
  out.varint(kNoteSince, since.value);
  out.varint(kNoteIndex, verdict.index.value);
  out.varint(kNoteHasMajority, verdict.has_majority ? 1 : 0);
  for (const NodeId each : verdict.agreeing)
    out.varint(kNoteAgreeing, each.value);
  for (const NodeId each : verdict.differing)
    out.varint(kNoteDiffering, each.value);
  return {EntryType::member_update, Bytes::copy_of(out.bytes())};
}

std::optional<DigestNote> DigestNote::of(const Entry& entry) {
  if (entry.type != EntryType::member_update) return std::nullopt;
  base::ProtoReader in(entry.payload.view());
  if (in.next() != kNoteKind || in.number() == 0 || in.number() > 2 * kNoteKinds)
    return std::nullopt;
  DigestNote note{.kind = static_cast<Kind>((in.number() - 1) % kNoteKinds + 1),
                  .is_of_results = in.number() > kNoteKinds};
  while (const auto field = in.next()) {
    if (field == kNoteRound) note.round = in.number();
    if (field == kNoteMember) note.member = NodeId{in.number()};
    if (field == kNoteVersion) note.version = static_cast<std::uint32_t>(in.number());
    if (field == kNoteDigest) note.digest = in.number();
    if (field == kNoteOrigin) note.origin = NodeId{in.number()};
    if (field == kNoteSince) note.since = Index{in.number()};
    if (field == kNoteIndex) note.verdict.index = Index{in.number()};
    if (field == kNoteHasMajority) note.verdict.has_majority = in.number() != 0;
    if (field == kNoteAgreeing) note.verdict.agreeing.emplace_back(in.number());
    if (field == kNoteDiffering) note.verdict.differing.emplace_back(in.number());
  }
  if (in.failed()) return std::nullopt;
  return note;
}

DigestComparison judge_digests(const std::map<NodeId, GivenDigest>& digests,
                               const Membership& members,
                               Index index) {
  const auto counts = [&](NodeId member) {
    return members.is_voter(member) && !members.is_witness(member);
  };
  const bool are_equal = std::ranges::all_of(digests, [&](const auto& each) {
    return each.second.digest == digests.begin()->second.digest;
  });
  std::map<std::uint64_t, std::set<NodeId>> votes;
  for (const auto& [member, given] : digests) {
    const bool is_copy = given.origin != NodeId{0} && !are_equal;
    if (counts(member)) votes[given.digest].insert(is_copy ? given.origin : member);
  }
  const auto voters = std::ranges::count_if(members.all(), counts);
  const auto winner = std::ranges::find_if(
      votes, [voters](const auto& each) { return 2 * std::ssize(each.second) > voters; });

  DigestComparison result{index, winner != votes.end()};
  for (const auto& [member, given] : digests) {
    const bool agrees = result.has_majority ? given.digest == winner->first : are_equal;
    (agrees ? result.agreeing : result.differing).push_back(member);
  }
  return result;
}

}  // namespace raftkit::driver
