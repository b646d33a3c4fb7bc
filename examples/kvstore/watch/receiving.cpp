// The part of Registry that handles the requests of clients.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "watch/registry.hpp"

namespace kvstore::watch {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

void Registry::receive(StreamState& stream, const WatchRequest& request) {
  const Lock lock(*this);
  if (is_ended_ || !stream.is_open) return;
  switch (request.request_union_case()) {
    case WatchRequest::kCreateRequest:
      return create(stream, request.create_request());
    case WatchRequest::kCancelRequest:
      return cancel(stream, request.cancel_request().watch_id());
    case WatchRequest::kProgressRequest:
      // The client may have read a commit that live watchers have not been told of yet.
      asking_[&stream] = {.revision = machine_.revision()};
      return;
    case WatchRequest::REQUEST_UNION_NOT_SET:
      return;
  }
}

void Registry::refuse_watcher(StreamState& stream, const std::string& reason) {
  const Lock lock(*this);
  if (!is_ended_ && stream.is_open) send_refusal(stream, reason);
}

void Registry::send_refusal(StreamState& stream, const std::string& reason) {
  WatchResponse response;
  *response.mutable_header() = header(std::max(revision_, machine_.revision()));
  response.set_created(true);
  response.set_watch_id(-1);
  response.set_canceled(true);
  response.set_cancel_reason(reason);
  send_response(stream, response);
}

void Registry::create(StreamState& stream, const WatchCreateRequest& request) {
  // Readers see a commit before live watchers do. A new watcher must not receive a revision that
  // its client may have read already.
  const std::int64_t current = std::max(revision_, machine_.revision());
  if (request.start_revision() < 0)
    return send_refusal(stream, "etcdserver: mvcc: required revision has been compacted");
  auto subscription = subscription_of(request);
  std::int64_t id = request.watch_id();
  if (const std::string reason = refusal(stream, id, subscription); !reason.empty())
    return send_refusal(stream, reason);
  if (id == 0) {
    while (stream.watchers.contains(stream.next_id))
      ++stream.next_id;
    id = stream.next_id++;
  }
  WatchResponse response;
  *response.mutable_header() = header(current);
  response.set_created(true);
  response.set_watch_id(id);
  send_response(stream, response);

  if (stream.owner == Owner::client) {
    const std::size_t bytes = watcher_bytes(*subscription);
    stream.watcher_bytes += bytes;
    watcher_bytes_ += bytes;
  }
  const auto watcher = std::make_shared<Watcher>(stream, id, *std::move(subscription));
  stream.watchers.emplace(id, watcher);
  if (request.progress_notify()) schedule_progress(*watcher, elapsed_);
  std::int64_t next = request.start_revision();
  if (next == 0) next = current + 1;
  // Retained history is only for the watchers that a compaction has overtaken.
  if (next < compacted_) return cancel_compacted(*watcher);
  if (next > current + 1) watcher->future_start = *stream.future_starts.insert(next);
  resume_from(*watcher, next);
}

std::string Registry::refusal(const StreamState& stream,
                              std::int64_t watch_id,
                              const std::optional<Subscription>& subscription) const {
  if (!subscription) return "mvcc: watcher range is empty";
  if (watch_id != 0 && stream.watchers.contains(watch_id))
    return "mvcc: duplicate watch ID provided on the WatchStream";
  if (stream.owner == Owner::server) return "";
  const auto too_many = [](const std::string& where, std::size_t limit) {
    return "kvstore: the watchers of this " + where + " would use more than " +
           std::to_string(limit) +
           " bytes of memory; cancel some watchers, or raise --max-watcher-bytes";
  };
  const std::size_t bytes = watcher_bytes(*subscription);
  // One stream with a leak leaves room for the other clients.
  const std::size_t of_stream = options_.max_watcher_bytes / 4 * 3;
  if (stream.watcher_bytes + bytes > of_stream) return too_many("stream", of_stream);
  if (watcher_bytes_ + bytes > options_.max_watcher_bytes)
    return too_many("member", options_.max_watcher_bytes);
  return "";
}

void Registry::cancel(StreamState& stream, std::int64_t watch_id) {
  const auto found = stream.watchers.find(watch_id);
  if (found == stream.watchers.end()) return;
  remove(*found->second);
  WatchResponse response;
  *response.mutable_header() = header(revision_);
  response.set_watch_id(watch_id);
  response.set_canceled(true);
  send_response(stream, response);
}

/// Watchers that waited for space in the outbox continue.
void Registry::resume(StreamState& stream) {
  const Lock lock(*this);
  stream.room_due.reset();
  if (is_ended_ || stream.behind == 0) return;
  std::vector<Watcher*> waiting;
  for (const auto& [id, watcher] : stream.watchers) {
    if (watcher->state == Watcher::State::waiting) waiting.push_back(watcher.get());
  }
  for (Watcher* each : waiting)
    resume_from(*each, each->next);
}

}  // namespace kvstore::watch
