// Requests that wait for a peer: as many bytes as may wait, again and again.
#include "transport/peer/exchange_queue.hpp"

#include <catch2/catch.hpp>

namespace raftkit::transport {

namespace {

wire::Exchange exchange_of(std::size_t bytes) {
  wire::Exchange exchange;
  exchange.content = wire::Exchange::Request{Bytes::copy_of(std::string(bytes, 'x'))};
  return exchange;
}

/// How many fit in one after the other.
int fill(ExchangeQueue& queue, std::size_t bytes) {
  int count = 0;
  while (queue.push(exchange_of(bytes)))
    ++count;
  return count;
}

/// Fills a queue that has room for ten, makes some room in each way, and leaves it empty.
void fill_and_empty(ExchangeQueue& queue, std::size_t bytes) {
  CHECK(fill(queue, bytes) == 10);
  CHECK(queue.pop().has_value());
  CHECK(queue.pop().has_value());
  CHECK(fill(queue, bytes) == 2);
  CHECK(queue.push(exchange_of(bytes)).error() == Errc::overloaded);
  queue.clear();
}

}  // namespace

TEST_CASE("What has been sent, or dropped, makes room for as much", "[transport][requests]") {
  constexpr std::size_t size = 1000;
  ExchangeQueue queue(10 * wire::size_bytes(exchange_of(size)));
  for (int round = 0; round < 3; ++round)
    fill_and_empty(queue, size);
  CHECK_FALSE(queue.pop().has_value());
}

TEST_CASE("One request fits, however long it is", "[transport][requests]") {
  ExchangeQueue queue(10);
  CHECK(queue.push(exchange_of(1000)));
  CHECK_FALSE(queue.push(exchange_of(0)));
}

}  // namespace raftkit::transport
