// A guard that makes thread creation fail.
#pragma once

#include <cstddef>
#include <pthread.h>
#include <stdexcept>

namespace raftkit::test {

/// While this lives no thread can be started in this process: there is no room for its stack.
class NoThreads {
 public:
  NoThreads() {
    pthread_attr_t huge;
    check(pthread_getattr_default_np(&usual_));
    check(pthread_getattr_default_np(&huge));
    check(pthread_attr_setstacksize(&huge, std::size_t{1} << 47));
    check(pthread_setattr_default_np(&huge));
    pthread_attr_destroy(&huge);
  }
  ~NoThreads() {
    pthread_setattr_default_np(&usual_);
    pthread_attr_destroy(&usual_);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;
  NoThreads(NoThreads&&) = delete;
  NoThreads& operator=(NoThreads&&) = delete;

 private:
  static void check(int failed) {
    if (failed != 0) throw std::runtime_error("cannot choose the size of stacks");
  }

  pthread_attr_t usual_{};
};

}  // namespace raftkit::test
