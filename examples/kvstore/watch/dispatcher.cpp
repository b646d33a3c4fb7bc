#include "watch/dispatcher.hpp"

#include <utility>

#include "watch/registry.hpp"

namespace kvstore::watch {

Stream::Stream(std::shared_ptr<Registry> registry, std::shared_ptr<StreamState> state)
    : registry_(std::move(registry)), state_(std::move(state)) {}

Stream::~Stream() {
  close();
}

void Stream::receive(const etcdserverpb::WatchRequest& request) {
  registry_->receive(*state_, request);
}

void Stream::refuse_watcher(const std::string& reason) {
  registry_->refuse_watcher(*state_, reason);
}

std::optional<Stream::Taken> Stream::take() {
  constexpr std::size_t worth_sharing = std::size_t{4} << 10;
  auto taken = state_->outbox.take();
  if (taken.has_room_again) registry_->resume(*state_);
  if (!taken.message) return {};
  Message& message = *taken.message;
  if (message.bytes->size() < worth_sharing || taken.watch_id == 0)
    return Taken{address(message.bytes, taken.watch_id), nullptr, std::move(message.large)};
  return Taken{std::move(message.bytes), address(std::make_shared<std::string>(), taken.watch_id)};
}

void Stream::note_progress() {
  state_->outbox.keep_views();
}

bool Stream::lacks_memory() const {
  return registry_->admission_now() != Outbox::Admission::unless_full;
}

bool Stream::has_room() const {
  return state_->outbox.has_room();
}

std::size_t Stream::answer_bytes() const {
  return state_->outbox.answer_bytes();
}

void Stream::close() {
  registry_->close(*state_);
}

Dispatcher::Dispatcher(KvStateMachine& machine, DispatcherOptions options)
    : machine_(machine), registry_(std::make_shared<Registry>(machine, std::move(options))) {
  machine_.observe(registry_.get());
}

Dispatcher::~Dispatcher() {
  machine_.observe(nullptr);
  registry_->end();
}

std::shared_ptr<Stream> Dispatcher::open(std::function<void()> on_ready, Owner owner) {
  return std::make_shared<Stream>(registry_, registry_->open(std::move(on_ready), owner));
}

void Dispatcher::tick(std::chrono::steady_clock::time_point now) {
  registry_->tick(now);
}

std::chrono::nanoseconds Dispatcher::tick_interval() const {
  return registry_->tick_interval();
}

DispatcherCounters Dispatcher::counters() const {
  return registry_->counters();
}

}  // namespace kvstore::watch
