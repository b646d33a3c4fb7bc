#include "placement/state_streams.hpp"

#include "base/records.hpp"
#include "base/session_use.hpp"

namespace raftkit::placement {

void StateStreams::serve() {
  local_host_.requests().serve(runtime::Topic::state,
                               [this](NodeId, const Bytes& bytes, Reply reply) {
                                 const auto request = base::decode_record<StateRequest>(bytes);
                                 if (!request || local_host_.is_stopping())
                                   return reply(request ? Errc::stopped : Errc::malformed);
                                 if (request->stream == 0)
                                   return open(request->group, std::move(reply));
                                 const auto found = streams_.find(request->stream);
                                 if (found == streams_.end() || found->second.reply)
                                   return reply(Errc::not_found);
                                 found->second.reply = std::move(reply);
                                 answer(found->first);
                               });
}

void StateStreams::open(GroupId id, Reply reply) {
  constexpr std::ptrdiff_t most_streams = 8;
  const auto group = local_.usable({id});
  const auto node = local_host_.borrow(id);
  if (group == nullptr || node == nullptr) return reply(Errc::no_leader);
  const auto is_opened = [](const auto& each) { return !each.second.cut; };
  if (std::ranges::count_if(streams_, is_opened) >= most_streams) return reply(Errc::overloaded);
  const std::uint64_t number = local_host_.draw_number() | 1U;
  streams_[number] = {.group = id, .node = node, .reply = std::move(reply)};
  group->capture_current(begin_capture(number));
}

std::uint64_t StateStreams::reserve(GroupId group, const std::shared_ptr<driver::Cut>& cut) {
  const std::uint64_t number = local_host_.draw_number() | 1U;
  streams_[number] = {.group = group, .cut = cut, .used_at = local_host_.now()};
  cut->capture = [this, number, last = cut->last] { capture_at(number, last); };
  return number;
}

void StateStreams::capture_at(std::uint64_t id, EntryId last) {
  if (!streams_.contains(id)) return;
  Stream& stream = streams_.at(id);
  const auto group = local_host_.find(stream.group);
  stream.node = local_host_.borrow(stream.group);
  if (group == nullptr || stream.node == nullptr) return begin_capture(id)(Errc::stopped, nullptr);
  group->capture_at(last, begin_capture(id));
}

StateStreams::Captured StateStreams::begin_capture(std::uint64_t id) {
  begin_step(streams_.at(id));
  return local_host_.back_in_strand<error_code, std::unique_ptr<SnapshotSource>>(
      [this, id](error_code failed, std::unique_ptr<SnapshotSource> source) {
        if (local_host_.is_finished()) return;
        --jobs_;
        Stream& stream = streams_.at(id);
        stream.is_busy = false;
        stream.source = std::move(source);
        if (failed) {
          stream.failure = Error(failed);
          stream.node.reset();
        }
        answer(id);
      });
}

void StateStreams::begin_step(Stream& stream) {
  ++jobs_;
  stream.is_busy = true;
}

void StateStreams::answer(std::uint64_t id) {
  Stream& stream = streams_.at(id);
  if (stream.is_busy || !stream.reply) return;
  if (is_overdue(stream)) return drop(id, stream);
  const auto cut = stream.cut ? stream.cut->lock() : nullptr;
  if (cut != nullptr && cut->capture) return cut->capture();
  begin_step(stream);
  stream.source == nullptr ? end_step(id, stream.failure) : read(id, stream);
}

void StateStreams::read(std::uint64_t id, Stream& stream) {
  const bool is_typed = runtime::Group::of(*stream.node).level_of_typed() != nullptr;
  local_host_.in_background([this, id, &source = stream.source, is_typed] {
    const auto piece = base::no_throw(Errc::state_machine_failed, [&]() -> Result<StatePiece> {
      std::vector<std::byte> buffer(std::size_t{1} << 20);
      const auto count = source->read(buffer);
      if (!count) return count.error();
      const SnapshotMeta& meta = source->meta();
      return StatePiece{id,
                        meta.last,
                        meta.membership->level,
                        Bytes::copy_of(std::span(buffer).first(*count)),
                        base::published_sessions(*meta.membership, {}) == true,
                        is_typed};
    });
    if (!piece || piece->content.empty()) source.reset();
    local_host_.in_strand([this, id, piece] { end_step(id, piece); });
  });
}

void StateStreams::end_step(std::uint64_t id, const Result<StatePiece>& piece) {
  if (local_host_.is_finished()) return;
  --jobs_;
  Stream& stream = streams_.at(id);
  stream.used_at = local_host_.now();
  stream.is_busy = false;
  Reply reply = std::move(stream.reply);
  if (stream.source == nullptr) streams_.erase(id);
  piece ? reply(base::encode_record(*piece)) : reply(piece.error());
}

bool StateStreams::holds(GroupId group) const {
  return std::ranges::any_of(streams_, [group](const auto& each) {
    return each.second.group == group && each.second.node != nullptr;
  });
}

/// Returns whether the group's replica has moved away, and the group cannot want this host back.
bool StateStreams::is_spare(GroupId group) const {
  const HostList& list = local_host_.list();
  const auto listed = list.groups.find(group);
  if (listed == list.groups.end() || std::ranges::contains(listed->second.hosts, local_host_.id()))
    return false;
  const auto may_have_replica = [&](NodeId id) {
    const auto host = list.hosts.find(id);
    return host != list.hosts.end() && !host->second.is_dead && !host->second.is_retired;
  };
  return !may_have_replica(local_host_.id()) ||
         std::cmp_greater_equal(std::ranges::count_if(listed->second.hosts, may_have_replica),
                                local_host_.rules().replicas);
}

/// The reader's own progress must not keep the group short of a replica.
bool StateStreams::is_overdue(const Stream& stream) const {
  return stream.needed_since &&
         local_host_.now() >= *stream.needed_since + 10 * local_host_.timeout_ticks();
}

/// A replica that has stopped cannot be erased or started while a stream holds it. That does no
/// harm to a spare one, and without it a backup could not outlast a long rebalancing.
bool StateStreams::is_left(Stream& stream) const {
  if (local_host_.is_stopping() || (stream.cut && stream.cut->expired())) return true;
  if (stream.needed_since) return is_overdue(stream);
  if (stream.cut) stream.used_at = local_host_.now();
  const bool runs = local_host_.find(stream.group) != nullptr;
  return local_host_.now() >= stream.used_at + (runs ? 60 : 10) * local_host_.timeout_ticks();
}

void StateStreams::tick() {
  for (auto& [id, stream] : streams_) {
    const bool is_needed = local_host_.find(stream.group) == nullptr && !is_spare(stream.group);
    stream.needed_since =
        is_needed ? std::optional(stream.needed_since.value_or(local_host_.now())) : std::nullopt;
    if (!stream.is_busy && is_left(stream)) drop(id, stream);
  }
}

void StateStreams::drop(std::uint64_t id, Stream& stream) {
  begin_step(stream);
  local_host_.in_background([this, id, &source = stream.source] {
    source.reset();
    local_host_.in_strand([this, id] { end_step(id, Errc::stopped); });
  });
}

}  // namespace raftkit::placement
