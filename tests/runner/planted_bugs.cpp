// A program with one bug for each argument. The sanitizers' settings must not hide any of them.
#include <atomic>
#include <climits>
#include <cstring>
#include <functional>
#include <string_view>
#include <thread>
#include <vector>

namespace {

/// Runs `first` and then `second` on two threads, with no synchronization between them.
void race(const std::function<void()>& first, const std::function<void()>& second) {
  std::atomic<int> finished = 0;
  const auto wait_for = [&](int count) {
    while (finished.load(std::memory_order_relaxed) < count)
      std::this_thread::yield();
  };
  std::thread other([&] {
    first();
    finished.store(1, std::memory_order_relaxed);
    wait_for(2);
  });
  wait_for(1);
  second();
  finished.store(2, std::memory_order_relaxed);
  other.join();
}

}  // namespace

int main(int argc, char** argv) {
  const std::string_view bug = argc == 2 ? argv[1] : "";
  std::vector<char> bytes(100);
  volatile char* const byte = bytes.data();
  volatile int seen = INT_MAX;
  const auto read = [&] { seen = *byte == 0 ? 0 : 1; };
  const auto release = [&] { bytes = std::vector<char>(); };
  if (bug == "racing_write") race(read, [&] { *byte = 1; });
  if (bug == "racing_copy") race(read, [&] { std::memcpy(bytes.data(), bug.data(), bug.size()); });
  if (bug == "racing_free") race(read, release);
  if (bug == "use_after_free") race(release, read);
  if (bug == "overflow") seen = seen + 1;
}
