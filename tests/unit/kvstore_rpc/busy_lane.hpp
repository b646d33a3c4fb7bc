// Keeps the threads of one kind of read busy.
#pragma once

#include <future>

#include "rpc/readers.hpp"

namespace kvstore::test {

/// Reads of `kind` stay in their queue for as long as this object lives.
class BusyLane {
 public:
  BusyLane(Readers& readers, Readers::Kind kind, int threads) {
    const std::shared_future<void> ended = end_.get_future();
    for (int thread = 0; thread < threads; ++thread) {
      const auto begun = std::make_shared<std::promise<void>>();
      readers.async_read_for_server(kind, [ended, begun](raftkit::error_code) {
        begun->set_value();
        ended.wait();
      });
      begun->get_future().wait();
    }
  }

 private:
  std::promise<void> end_;  // Its destruction makes the future ready.
};

}  // namespace kvstore::test
