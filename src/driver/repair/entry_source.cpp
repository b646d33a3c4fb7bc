#include "driver/repair/entry_source.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "core/witness_role.hpp"
#include "driver/reports/payload_limits.hpp"
#include "driver/reports/report_exchange.hpp"

namespace raftkit::driver {

namespace {

/// The core counts its reads from 1, and never gets here.
constexpr std::uint64_t kForRepair = std::uint64_t{1} << 63U;

FetchId fetch_for(NodeId member) {
  return FetchId{member.value | kForRepair};
}

}  // namespace

void EntrySource::on_request(NodeId member, EntryId first, Index last) {
  if (!state_.membership()->contains(member)) return;
  if (first.index == Index{0}) return answer({member, first}, {});
  std::erase_if(requests_, [member](const Request& each) { return each.member == member; });
  requests_.push_back({member, first});
  ports_.fetch(
      {fetch_for(member), member, first.index, last, state_.options().raft.max_append_bytes});
}

bool EntrySource::on_fetched(FetchId id, const Result<std::vector<Entry>>& entries) {
  if (id.value < kForRepair) return false;
  const auto request = std::ranges::find_if(
      requests_, [id](const Request& each) { return fetch_for(each.member) == id; });
  if (request == requests_.end()) return true;
  const bool has_them = entries && !entries->empty() && entries->front().id == request->first;
  answer(*request, has_them ? *entries : std::vector<Entry>());
  requests_.erase(request);
  return true;
}

void EntrySource::answer(const Request& request, const std::vector<Entry>& entries) {
  const std::size_t limit = std::min(payload_limits_.limit_of(request.member),
                                     payload_limits_.limit_of(state_.options().self.id));
  const bool is_for_witness = state_.membership()->is_witness(request.member);
  AppendRequest reply;
  reply.previous = state_.dispatched().last;
  std::size_t bytes = 0;
  for (const Entry& stored : entries) {
    Entry entry = is_for_witness ? core::hollowed(stored) : stored;
    if (entry.type == EntryType::lost || bytes + entry.payload.size() > limit) break;
    bytes += entry.size_bytes();
    reply.previous = {{}, request.first.index - 1};
    reply.entries.push_back(std::move(entry));
  }
  reports_.send(request.member, entries_answer(std::move(reply)));
}

}  // namespace raftkit::driver
