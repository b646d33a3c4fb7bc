#include "placement/state_streams.hpp"

#include "base/records.hpp"

namespace raftkit::placement {

void StateStreams::serve() {
  site_.requests().serve(runtime::Topic::state, [this](NodeId, const Bytes& bytes, Reply reply) {
    const auto request = base::decode_record<StateRequest>(bytes);
    if (!request || site_.is_stopping()) return reply(request ? Errc::stopped : Errc::malformed);
    if (request->stream == 0) return open(request->group, std::move(reply));
    const auto found = streams_.find(request->stream);
    if (found == streams_.end() || found->second.reply) return reply(Errc::not_found);
    found->second.reply = std::move(reply);
    ++jobs_;
    read(found->first, found->second);
  });
}

void StateStreams::open(GroupId id, Reply reply) {
  constexpr std::size_t most_streams = 8;
  const auto group = local_.usable({id});
  const auto node = site_.borrow(id);
  if (group == nullptr || node == nullptr) return reply(Errc::no_leader);
  if (streams_.size() >= most_streams) return reply(Errc::overloaded);
  const std::uint64_t number = site_.draw_number() | 1U;
  streams_[number] = {.group = id, .node = node, .reply = std::move(reply)};
  ++jobs_;
  const auto captured = [this, number](error_code failed, std::unique_ptr<SnapshotSource> source) {
    if (failed || site_.is_finished()) return end_step(number, Error(failed));
    streams_.at(number).source = std::move(source);
    read(number, streams_.at(number));
  };
  group->capture_current(
      site_.back_in_strand<error_code, std::unique_ptr<SnapshotSource>>(captured));
}

void StateStreams::read(std::uint64_t id, Stream& stream) {
  site_.in_background([this, id, &source = stream.source] {
    const auto piece = base::no_throw(Errc::state_machine_failed, [&]() -> Result<StatePiece> {
      std::vector<std::byte> buffer(std::size_t{1} << 20);
      const auto count = source->read(buffer);
      if (!count) return count.error();
      const SnapshotMeta& meta = source->meta();
      return StatePiece{
          id, meta.last, meta.membership->level, Bytes::copy_of(std::span(buffer).first(*count))};
    });
    if (!piece || piece->content.empty()) source.reset();
    site_.in_strand([this, id, piece] { end_step(id, piece); });
  });
}

void StateStreams::end_step(std::uint64_t id, const Result<StatePiece>& piece) {
  if (site_.is_finished()) return;
  --jobs_;
  Stream& stream = streams_.at(id);
  stream.used_at = site_.now();
  Reply reply = std::move(stream.reply);
  if (stream.source == nullptr) streams_.erase(id);
  piece ? reply(base::encode_record(*piece)) : reply(piece.error());
}

void StateStreams::tick() {
  for (auto& [id, stream] : streams_) {
    // A replica that has stopped cannot be erased or started while a stream holds it.
    const std::uint64_t timeouts = site_.find(stream.group) == nullptr ? 10 : 60;
    if (stream.reply ||
        (!site_.is_stopping() && site_.now() < stream.used_at + timeouts * site_.timeout_ticks()))
      continue;
    stream.reply = [](const Result<Bytes>&) {};
    ++jobs_;
    site_.in_background([this, number = id, &source = stream.source] {
      source.reset();
      site_.in_strand([this, number] { end_step(number, Errc::stopped); });
    });
  }
}

}  // namespace raftkit::placement
