#include "testing/conformance/shared_log_model.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "testing/conformance/batches.hpp"

namespace raftkit::testing {

namespace {

Result<void> read_group(LogStorage& log, GroupId id, GroupContent& group) {
  const auto loaded = log.load(id);
  if (!loaded) return loaded.error();
  if (!*loaded) return Error(Errc::not_found, "the catalog names a group that load() cannot find");
  const LoadedLog& held = **loaded;
  group.hard_state = held.hard_state;
  group.snapshot = held.snapshot.last;
  group.base = held.base;
  auto entries = read_all(log, held.base.index.value + 1, held.last.value, id);
  if (!entries) return std::move(entries).error();
  group.entries = *std::move(entries);
  return {};
}

Result<void> without_skipped(const Result<std::vector<GroupId>>& skipped) {
  if (!skipped) return skipped.error();
  if (skipped->empty()) return {};
  return Error(Errc::invalid_argument,
               "the log has skipped group " + to_hex(skipped->front().value));
}

GroupContent content_in(const LogContent& content, GroupId group) {
  const auto found = content.find(group);
  return found == content.end() ? GroupContent() : found->second;
}

}  // namespace

Result<LogContent> content_of(LogStorage& log) {
  const LogCatalog catalog = dynamic_cast<SharedLog&>(log).catalog();
  if (!std::is_sorted(catalog.stored.begin(), catalog.stored.end()) ||
      !std::is_sorted(catalog.erased.begin(), catalog.erased.end()))
    return Error(Errc::invariant_violated, "the catalog is not ascending");
  LogContent content;
  for (const ReplicaId& replica : catalog.erased)
    content[replica.group].erased.insert(replica.member);
  for (const ReplicaId& replica : catalog.stored) {
    GroupContent& group = content[replica.group];
    group.member = replica.member;
    if (auto done = read_group(log, replica.group, group); !done) return std::move(done).error();
  }
  return content;
}

bool is_between(const LogContent& found, const LogContent& before, const LogContent& after) {
  const auto is_either = [&](const auto& named) {
    const GroupContent group = content_in(found, named.first);
    return group == content_in(before, named.first) || group == content_in(after, named.first);
  };
  return std::all_of(found.begin(), found.end(), is_either) &&
         std::all_of(after.begin(), after.end(), is_either);
}

Result<void> SharedCall::run(LogStorage& log) const {
  auto& shared = dynamic_cast<SharedLog&>(log);
  switch (kind) {
    case Kind::write:
      return without_skipped(shared.write_groups(batches));
    case Kind::begin:
      return shared.begin(begun);
    case Kind::compact:
      return without_skipped(shared.compact_groups(compactions));
    case Kind::move:
      return shared.move(moved);
    case Kind::erase:
      return shared.erase(erased);
  }
  return {};
}

SharedCall SharedCalls::next() {
  using Kind = SharedCall::Kind;
  const std::array kinds = {
      Kind::write, Kind::write, Kind::write, Kind::begin, Kind::compact, Kind::move, Kind::erase};
  return next(content_.empty() ? Kind::write : kinds.at(below(kinds.size())));
}

SharedCall SharedCalls::next(SharedCall::Kind kind) {
  SharedCall call;
  call.kind = kind;
  if (content_.empty() && kind == SharedCall::Kind::write) {
    GroupContent& group = content_[GroupId{0}];
    group.member = NodeId{0};
    call.batches.push_back(next_batch(GroupId{0}, group));
    return call;
  }
  for (std::uint64_t number = 0; number < groups_; ++number) {
    const GroupId id{number};
    const bool is_held = content_.contains(id) && content_.at(id).member;
    const bool is_chosen = kind == SharedCall::Kind::erase ? below(3) == 0 : below(5) != 0;
    if (is_chosen && is_held != (kind == SharedCall::Kind::begin)) add(id, content_[id], call);
  }
  return call;
}

void SharedCalls::add(GroupId id, GroupContent& group, SharedCall& call) {
  switch (call.kind) {
    case SharedCall::Kind::write:
      call.batches.push_back(next_batch(id, group));
      break;
    case SharedCall::Kind::begin:
      group.member = NodeId{++serial_};
      call.begun.push_back({*group.member, next_batch(id, group)});
      break;
    case SharedCall::Kind::compact:
      if (!group.entries.empty()) call.compactions.push_back(next_compaction(id, group));
      break;
    case SharedCall::Kind::move:
      call.moved.push_back(id);
      break;
    case SharedCall::Kind::erase: {
      // The caller knows the member ID of a group that was not begun, although the log does not.
      const NodeId member = group.member == NodeId{0} ? NodeId{++serial_} : *group.member;
      GroupContent gone;
      gone.erased = group.erased;
      gone.erased.insert(member);
      group = std::move(gone);
      call.erased.push_back({id, member});
      break;
    }
  }
}

PersistBatch SharedCalls::next_batch(GroupId id, GroupContent& group) {
  Batch batch(id);
  const std::uint64_t term = group.hard_state.term.value + 1;
  batch.vote(term, 1 + below(3));
  group.hard_state = *static_cast<const PersistBatch&>(batch).hard_state;
  if (below(8) == 0) {
    const std::uint64_t index = group.base.index.value + group.entries.size() + 1 + below(3);
    batch.install(term, index);
    group.base = {Term{term}, Index{index}};
    group.snapshot = group.base;
    group.entries.clear();
  } else if (below(4) == 0) {
    const std::uint64_t committed = group.snapshot.index - group.base.index;
    group.entries.resize(committed + below(group.entries.size() - committed + 1));
    batch.truncate(group.base.index.value + group.entries.size() + 1);
  }
  for (std::uint64_t count = below(4); count > 0; --count) {
    const std::uint64_t index = group.base.index.value + group.entries.size() + 1;
    const std::string payload =
        std::to_string(++serial_) + std::string(below(max_payload_bytes_), 'p');
    batch.append(term, index, payload);
    group.entries.push_back(entry(term, index, payload));
  }
  return batch;
}

LogCompaction SharedCalls::next_compaction(GroupId id, GroupContent& group) {
  group.snapshot = group.entries.back().id;
  const std::uint64_t gone = 1 + below(group.entries.size());
  group.base = group.entries[gone - 1].id;
  group.entries.erase(group.entries.begin(),
                      group.entries.begin() + static_cast<std::ptrdiff_t>(gone));
  return {
      id, snapshot(group.snapshot.term.value, group.snapshot.index.value), group.base.index + 1};
}

}  // namespace raftkit::testing
