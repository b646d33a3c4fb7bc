// What clients ask for.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "watch/registry.hpp"

namespace kvstore::watch {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

void Registry::receive(Session& session, const WatchRequest& request) {
  const Turn turn(*this);
  if (is_ended_ || !session.is_open) return;
  switch (request.request_union_case()) {
    case WatchRequest::kCreateRequest:
      return create(session, request.create_request());
    case WatchRequest::kCancelRequest:
      return cancel(session, request.cancel_request().watch_id());
    case WatchRequest::kProgressRequest:
      // The client may have read a commit that live watchers have not been told of yet.
      asking_[&session] = {.revision = machine_.revision()};
      return;
    case WatchRequest::REQUEST_UNION_NOT_SET:
      return;
  }
}

void Registry::create(Session& session, const WatchCreateRequest& request) {
  // A commit is shown to readers before live watchers are told: what a client may have read is not
  // news.
  const std::int64_t current = std::max(revision_, machine_.revision());
  WatchResponse response;
  *response.mutable_header() = header(current);
  response.set_created(true);
  auto subscription = subscription_of(request);
  std::int64_t id = request.watch_id();
  if (const std::string reason = refusal(session, id, subscription); !reason.empty()) {
    response.set_watch_id(-1);
    response.set_canceled(true);
    response.set_cancel_reason(reason);
    return say(session, response);
  }
  if (id == 0) {
    while (session.watchers.contains(session.next_id))
      ++session.next_id;
    id = session.next_id++;
  }
  response.set_watch_id(id);
  say(session, response);

  if (session.owner == Owner::client) {
    const std::size_t bytes = watcher_bytes(*subscription);
    session.watcher_bytes += bytes;
    watcher_bytes_ += bytes;
  }
  const auto watcher = std::make_shared<Watcher>(session, id, *std::move(subscription));
  session.watchers.emplace(id, watcher);
  if (request.progress_notify()) schedule_progress(*watcher, elapsed_);
  std::int64_t next = request.start_revision();
  // As in etcd, where a store that was never compacted counts as compacted at -1.
  if (next == 0 || (next < 0 && next >= compacted_)) next = current + 1;
  // Retained history is only for the watchers that a compaction has overtaken.
  if (next < compacted_) return cancel_compacted(*watcher);
  if (next > current + 1) watcher->future_start = *session.future_starts.insert(next);
  settle(*watcher, next);
}

std::string Registry::refusal(const Session& session,
                              std::int64_t watch_id,
                              const std::optional<Subscription>& subscription) const {
  if (!subscription) return "mvcc: watcher range is empty";
  if (watch_id != 0 && session.watchers.contains(watch_id))
    return "mvcc: duplicate watch ID provided on the WatchStream";
  if (session.owner == Owner::server) return "";
  const auto too_many = [](const std::string& where, std::size_t limit) {
    return "kvstore: the watchers of this " + where + " would take more than " +
           std::to_string(limit) + " bytes; cancel some, or raise --max-watcher-bytes";
  };
  const std::size_t bytes = watcher_bytes(*subscription);
  // One stream with a leak leaves room for the other clients.
  const std::size_t of_stream = options_.max_watcher_bytes / 4 * 3;
  if (session.watcher_bytes + bytes > of_stream) return too_many("stream", of_stream);
  if (watcher_bytes_ + bytes > options_.max_watcher_bytes)
    return too_many("member", options_.max_watcher_bytes);
  return "";
}

void Registry::cancel(Session& session, std::int64_t watch_id) {
  const auto found = session.watchers.find(watch_id);
  if (found == session.watchers.end()) return;
  remove(*found->second);
  WatchResponse response;
  *response.mutable_header() = header(revision_);
  response.set_watch_id(watch_id);
  response.set_canceled(true);
  say(session, response);
}

/// What waited for room goes on.
void Registry::resume(Session& session) {
  const Turn turn(*this);
  session.room_due.reset();
  if (is_ended_ || session.behind == 0) return;
  std::vector<Watcher*> waiting;
  for (const auto& [id, watcher] : session.watchers) {
    if (watcher->state == Watcher::State::waiting) waiting.push_back(watcher.get());
  }
  for (Watcher* each : waiting)
    settle(*each, each->next);
}

}  // namespace kvstore::watch
