// The standard input as a stream that another thread can end.
#pragma once

#include <array>
#include <atomic>
#include <streambuf>

namespace raftkit::serving {

/// Owner: the thread that reads. Any thread may call end().
class StandardInput final : public std::streambuf {
 public:
  StandardInput();

  /// Makes a read that waits, and all later ones, meet the end of the input.
  void end() { has_ended_ = true; }

 private:
  int_type underflow() override;

  const bool is_supervised_;  // The process has no input, and must run until it gets a signal.
  std::atomic<bool> has_ended_ = false;
  std::array<char, 4'096> buffer_ = {};
};

}  // namespace raftkit::serving
