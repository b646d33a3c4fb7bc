#include "core/lineage.hpp"

#include <algorithm>
#include <span>
#include <vector>

#include "base/protobuf_wire.hpp"
#include "base/random.hpp"

namespace raftkit::core {

namespace {

/// The field of a mark's payload. The lower numbers are those of a Member and of a DigestNote.
constexpr std::uint32_t kMarkField = 48;

std::vector<Mark> marks_in(const Bytes& lineage) {
  std::vector<Mark> marks;
  EntryId entry;
  base::ProtoReader in(lineage.view());
  while (const auto field = in.next()) {
    if (field == 1) entry.term.value += in.number();
    if (field == 2) entry.index.value += in.number();
    if (field == 3) marks.push_back({entry, static_cast<std::uint32_t>(in.number())});
    if (marks.size() == kMaxMarks) break;
  }
  return marks;
}

/// Returns a mark of `one` that `other` contradicts.
std::optional<Mark> find_contradicted(const History& one, const History& other) {
  const std::vector<Mark> others = marks_in(other.lineage);
  Index since = other.since;
  if (!others.empty() && (others.size() == kMaxMarks || others.front().entry.index < since))
    since = others.front().entry.index;
  for (const Mark& mark : marks_in(one.lineage)) {
    const auto twin = std::ranges::find_if(
        others, [&](const Mark& each) { return each.entry.term == mark.entry.term; });
    const Index index = mark.entry.index;
    const bool is_required = since <= index && index <= std::min(one.settled, other.settled);
    if (twin == others.end() ? is_required : *twin != mark) return mark;
  }
  return std::nullopt;
}

}  // namespace

Proposal make_mark(std::uint64_t seed, Term term) {
  constexpr unsigned unused_bits = 36;  // The rest fits into a varint of four bytes.
  base::ProtoWriter out;
  out.always_varint(kMarkField, base::Random(seed ^ term.value).next() >> unused_bits);
  return {EntryType::member_update, Bytes::copy_of(out.bytes())};
}

std::optional<Mark> mark_of(const Entry& entry) {
  if (entry.type != EntryType::member_update) return std::nullopt;
  base::ProtoReader in(entry.payload.view());
  if (in.next() != kMarkField) return std::nullopt;
  return Mark{entry.id, static_cast<std::uint32_t>(in.number())};
}

Bytes extend_lineage(const Bytes& lineage, const Mark& mark) {
  std::vector<Mark> marks = marks_in(lineage);
  marks.push_back(mark);
  base::ProtoWriter out;
  EntryId previous;
  for (const Mark& each : std::span(marks).last(std::min(marks.size(), kMaxMarks))) {
    out.varint(1, each.entry.term.value - previous.term.value);
    out.varint(2, each.entry.index.value - previous.index.value);
    out.always_varint(3, each.number);
    previous = each.entry;
  }
  return Bytes::copy_of(out.bytes());
}

std::optional<Mark> mark_at(const Bytes& lineage, Index index) {
  std::optional<Mark> found;
  for (const Mark& mark : marks_in(lineage)) {
    if (mark.entry.index <= index) found = mark;
  }
  return found;
}

std::optional<Mark> find_difference(const History& one, const History& other) {
  if (one.lineage == other.lineage) return std::nullopt;
  const auto found = find_contradicted(one, other);
  return found ? found : find_contradicted(other, one);
}

bool are_comparable(const History& one, const History& other) {
  const std::vector<Mark> ones = marks_in(one.lineage);
  const std::vector<Mark> others = marks_in(other.lineage);
  return std::max(ones.size(), others.size()) < kMaxMarks ||
         std::ranges::find_first_of(ones, others) != ones.end();
}

std::optional<Index> find_fork(const History& one, const History& other) {
  if (!are_comparable(one, other)) return std::nullopt;
  std::optional<Index> fork;
  for (const auto& mark : {find_contradicted(one, other), find_contradicted(other, one)}) {
    if (mark) fork = std::min(fork.value_or(mark->entry.index), mark->entry.index);
  }
  return fork;
}

EntryId last_settled(const History& history) {
  EntryId settled{{}, history.settled};
  for (const Mark& mark : marks_in(history.lineage)) {
    if (mark.entry.index <= history.settled) settled.term = mark.entry.term;
  }
  return settled;
}

bool has_settled_mark(const History& history, Term term) {
  const std::vector<Mark> marks = marks_in(history.lineage);
  return !marks.empty() && marks.back().entry.term == term &&
         marks.back().entry.index <= history.settled;
}

}  // namespace raftkit::core
