// A guard that keeps a store's background thread busy, as a long defragmentation would.
#pragma once

#include <future>
#include <memory>

#include "machine.hpp"

namespace kvstore::test {

/// While it exists no deletion is carried out in the background, and no history is removed.
class BusyCompactor {
 public:
  explicit BusyCompactor(Machine& machine) {
    const auto begun = std::make_shared<std::promise<void>>();
    auto has_begun = begun->get_future();
    (*machine).async_defragment(
        [begun, end = end_.get_future().share()](const raftkit::Result<void>& /*outcome*/) {
          begun->set_value();
          end.wait();
        });
    has_begun.wait();
  }
  BusyCompactor(const BusyCompactor&) = delete;
  BusyCompactor& operator=(const BusyCompactor&) = delete;
  BusyCompactor(BusyCompactor&&) = delete;
  BusyCompactor& operator=(BusyCompactor&&) = delete;
  ~BusyCompactor() { end_.set_value(); }

 private:
  std::promise<void> end_;
};

}  // namespace kvstore::test
