#include "bench/groups/callers.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::bench {

void Callers::start(Load load) {
  load_ = std::move(load);
  picked_ = 0;
  is_halted_ = false;
  running_ = load_.callers;
  for (std::size_t caller = 0; caller < load_.callers; ++caller)
    call_next();
}

void Callers::when_done(std::function<void()> done) {
  if (running_ == 0) return done();
  done_ = std::move(done);
}

Node* Callers::pick() {
  const std::size_t count = load_.nodes.size();
  if (is_halted_ || count == 0) return nullptr;
  if (load_.commands_per_node == 0) return load_.nodes[random_() % count];
  if (picked_ == load_.commands_per_node * count) return nullptr;
  return load_.nodes[picked_++ % count];
}

void Callers::call_next() {
  if (Node* node = pick()) return call(*node);
  if (--running_ == 0 && done_) std::exchange(done_, nullptr)();
}

void Callers::call(Node& node) {
  const auto fill = [](auto room) { std::ranges::fill(room, std::byte{'c'}); };
  node.async_propose(Bytes::build(load_.command_bytes, fill),
                     [this, &node](error_code failed, const ProposeResult&) {
                       ++(failed ? failures_ : commits_);
                       if (failed && !is_halted_) return call(node);
                       call_next();
                     });
}

}  // namespace raftkit::bench
