// A virtual network switch that forwards frames between devices and injects faults.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <random>
#include <span>
#include <thread>
#include <vector>

namespace raftkit::jepsen {

/// What happens to what one host sends to another.
struct Link {
  bool is_cut = false;
  double loss = 0;    ///< the share of packets
  double resets = 0;  ///< the share of TCP segments that become the end of their connection
  std::chrono::milliseconds delay{0};
  std::uint64_t bytes_per_second = 0;  ///< 0: no limit
  unsigned closed_port = 0;            ///< TCP segments to it are dropped; 0: none
};

/// Host n has the address that ends in n + 1. Thread-safe.
class Switch {
 public:
  /// TAP devices that do not block, one for each host. They must outlive it.
  explicit Switch(std::vector<int> devices);
  Switch(const Switch&) = delete;
  Switch& operator=(const Switch&) = delete;
  Switch(Switch&&) = delete;
  Switch& operator=(Switch&&) = delete;
  ~Switch();

  /// `change` gets each link, from one host to another.
  void change_links(const std::function<void(std::size_t, std::size_t, Link&)>& change);

 private:
  using Clock = std::chrono::steady_clock;
  struct Frame {
    std::size_t to = 0;
    std::vector<std::uint8_t> bytes;
  };

  void run();
  void take_from(std::size_t host);
  void carry(std::size_t from, std::span<std::uint8_t> frame);
  void deliver_delayed();
  [[nodiscard]] int milliseconds_until_next() const;
  [[nodiscard]] bool happens(double share);

  std::vector<int> devices_;
  std::mutex mutex_;  // guards links_
  std::vector<std::vector<Link>> links_;
  std::multimap<Clock::time_point, Frame> delayed_;  // the thread's, like what follows
  std::map<std::pair<std::size_t, std::size_t>, Clock::time_point> busy_until_;  // of thin links
  std::mt19937_64 random_;
  std::atomic<bool> is_stopping_ = false;
  std::thread thread_;  // last: it uses the others
};

}  // namespace raftkit::jepsen
