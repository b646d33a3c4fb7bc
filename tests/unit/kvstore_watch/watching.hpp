// A dispatcher on a state machine in memory, and clients of it.
#pragma once

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "unit/kvstore/machine.hpp"
#include "unit/kvstore/streaming.hpp"
#include "watch/dispatcher.hpp"
#include "watch/large_revision.hpp"

namespace kvstore::test {

using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;
using watch::Dispatcher;
using watch::DispatcherCounters;
using watch::DispatcherOptions;
using watch::Stream;
using Texts = std::vector<std::string>;

/// "KEY=VALUE/REVISION" or "-KEY/REVISION", and after "<" the version before it.
[[nodiscard]] inline std::string text_of(const mvccpb::Event& event) {
  const auto& kv = event.kv();
  const bool is_deletion = event.type() == mvccpb::Event::DELETE;
  std::string text = (is_deletion ? "-" : "") + kv.key() + (is_deletion ? "" : "=" + kv.value()) +
                     "/" + std::to_string(kv.mod_revision());
  if (event.has_prev_kv()) {
    const auto& previous = event.prev_kv();
    text += "<" + previous.value() + "/" + std::to_string(previous.mod_revision());
  }
  return text;
}

/// "ID@REVISION", what it announces, and the events.
[[nodiscard]] inline std::string text_of(const WatchResponse& response) {
  std::string text =
      std::to_string(response.watch_id()) + "@" + std::to_string(response.header().revision());
  if (response.created()) text += " created";
  if (response.canceled()) text += " canceled";
  if (response.compact_revision() != 0)
    text += " compacted " + std::to_string(response.compact_revision());
  if (!response.cancel_reason().empty()) text += " (" + response.cancel_reason() + ")";
  if (response.fragment()) text += " fragment";
  for (const auto& event : response.events())
    text += " " + text_of(event);
  return text;
}

/// Reads of the history wait until the test runs them.
class Reads {
 public:
  void add(std::function<void()> read) {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(read));
  }
  /// Returns whether there was one.
  bool run_one() {
    std::function<void()> read;
    {
      const std::lock_guard lock(mutex_);
      if (waiting_.empty()) return false;
      read = std::move(waiting_.front());
      waiting_.pop_front();
    }
    read();
    return true;
  }
  void run_all() {
    while (run_one())
      continue;
  }

 private:
  std::mutex mutex_;
  std::deque<std::function<void()>> waiting_;
};

[[nodiscard]] inline DispatcherOptions options_for(Reads& reads) {
  DispatcherOptions options;
  options.complete = [](etcdserverpb::ResponseHeader& header) {
    header.set_cluster_id(1);
    header.set_member_id(2);
    header.set_raft_term(3);
  };
  options.run = [&reads](std::function<void()> read) { reads.add(std::move(read)); };
  return options;
}

[[nodiscard]] inline WatchCreateRequest watch_of(const std::string& key,
                                                 const std::string& range_end = "",
                                                 std::int64_t start_revision = 0) {
  WatchCreateRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  request.set_start_revision(start_revision);
  return request;
}
[[nodiscard]] inline WatchCreateRequest with_previous(WatchCreateRequest request) {
  request.set_prev_kv(true);
  return request;
}

/// One stream.
class Client {
 public:
  explicit Client(Dispatcher& dispatcher) : stream_(dispatcher.open([this] { ++calls_; })) {}

  void create(const WatchCreateRequest& watch) {
    WatchRequest request;
    *request.mutable_create_request() = watch;
    stream_->receive(request);
  }
  void cancel(std::int64_t watch_id) {
    WatchRequest request;
    request.mutable_cancel_request()->set_watch_id(watch_id);
    stream_->receive(request);
  }
  void ask_for_progress() {
    WatchRequest request;
    request.mutable_progress_request();
    stream_->receive(request);
  }

  [[nodiscard]] std::optional<WatchResponse> take() {
    while (messages_.empty()) {
      const auto taken = stream_->take();
      if (!taken) return std::nullopt;
      if (taken->large == nullptr) {
        messages_.push_back(*taken->bytes + (taken->tail == nullptr ? "" : *taken->tail));
      } else {
        read_large(*taken->large, *taken->bytes);
      }
    }
    WatchResponse response;
    if (!response.ParseFromString(messages_.front()))
      throw std::runtime_error("not a WatchResponse");
    messages_.pop_front();
    return response;
  }
  [[nodiscard]] Texts take_all() {
    Texts texts;
    while (const auto response = take())
      texts.push_back(text_of(*response));
    return texts;
  }

  [[nodiscard]] Stream& stream() { return *stream_; }
  [[nodiscard]] int calls() const { return calls_; }

  int large_revisions = 0;  ///< that it has taken
  /// If it is set, every other pass over a large revision reads this store with the same history.
  const Machine* twin = nullptr;

 private:
  void read_large(const watch::LargeRevision& revision, const std::string& head) {
    const std::size_t room = ++large_revisions % 2 == 0 ? 7 : 1000;
    const auto view = [&, pass = std::make_shared<int>()] {
      return twin != nullptr && ++*pass % 2 == 0 ? twin->view() : revision.view->use();
    };
    const MessageSource next = revision.messages(head);
    for (bool has_more = true; has_more;) {
      TightMeter meter(room);
      auto message = next(*view(), meter).value();
      const std::size_t piece = room + message.size() / 1000;  // Each piece reads its value again.
      if (message.size() > 0) messages_.push_back(drain(message, view, piece).value());
      has_more = message.has_successor;
    }
  }

  std::deque<std::string> messages_;
  int calls_ = 0;
  std::shared_ptr<Stream> stream_;
};

/// The machine has no changes yet: the first one is revision 2.
struct Watched {
  explicit Watched(const std::function<void(DispatcherOptions&)>& change = {})
      : Watched(0, change) {}
  /// `step_bytes`: 1 leaves all range deletions to the background; 0: as usual.
  explicit Watched(std::size_t step_bytes,
                   const std::function<void(DispatcherOptions&)>& change = {}) {
    if (step_bytes > 0) {
      machine.set_step_bytes(step_bytes);
      machine.reopen();
    }
    DispatcherOptions options = options_for(reads);
    if (change) change(options);
    dispatcher = std::make_unique<Dispatcher>(*machine, options);
  }

  /// Waits until deletions are carried out, and the dispatcher knows.
  void finish_deletions() {
    machine.wait_until_compacted(machine.view()->compacted());
    machine.apply({}, 1);
  }

  Machine machine;
  Reads reads;
  std::unique_ptr<Dispatcher> dispatcher;
};

}  // namespace kvstore::test
