// How the test's thread waits for nodes that run on other threads.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <thread>
#include <utility>

#include <catch2/catch.hpp>

#include "raftkit/error.hpp"
#include "raftkit/result.hpp"

namespace raftkit::test {

inline constexpr std::chrono::seconds kPatience{30};

/// Returns whether the condition comes to hold within kPatience.
[[nodiscard]] inline bool eventually(const std::function<bool()>& condition) {
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

/// Fails the test unless the condition comes to hold within kPatience.
inline void wait_until(const std::function<bool()>& condition) {
  if (!eventually(condition)) FAIL("the condition did not become true");
}

template <class Value>
Value get(std::future<Value>&& future) {
  REQUIRE(future.wait_for(kPatience) == std::future_status::ready);
  return future.get();
}

/// Calls `start` with a handler, and returns the first value that the handler gets.
template <class Value = error_code, class Start>
Value outcome_of(const Start& start) {
  const auto promise = std::make_shared<std::promise<Value>>();
  start([promise](Value value, const auto&...) { promise->set_value(std::move(value)); });
  return get(promise->get_future());
}

/// Repeats an operation until it succeeds, and returns its value.
template <class Value, class Start>
Value until_done(const Start& start) {
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (true) {
    const auto promise = std::make_shared<std::promise<std::pair<error_code, Value>>>();
    start(
        [promise](error_code code, Value value) { promise->set_value({code, std::move(value)}); });
    auto [code, value] = get(promise->get_future());
    if (!code) return std::move(value);
    if (std::chrono::steady_clock::now() > end) FAIL(code.message());
  }
}

template <class Value>
void require_done(const Result<Value>& result) {
  if (!result) FAIL(result.error().message());
}

}  // namespace raftkit::test
