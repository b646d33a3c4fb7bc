// What calls take while nothing happens: a server has thousands of them.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)  // they count for themselves

#include <memory>
#include <string>
#include <vector>

#include <catch2/catch.hpp>
#include <google/protobuf/wrappers.pb.h>

#include "client.hpp"
#include "grpc/message_reader.hpp"
#include "grpc/send_queue.hpp"
#include "support/heap.hpp"

namespace kvstore::http2::test {

namespace {

constexpr std::size_t kCount = 1000;
const std::string kMessage(1000, 'x');

/// What `act` leaves allocated, for each time.
template <class Act>
std::size_t bytes_after(Act act) {
  const auto repeat = [&] {
    for (std::size_t i = 0; i < kCount; ++i)
      act(i);
  };
  return raftkit::test::heap_growth(repeat) / kCount;
}

/// The memory that `calls` requests of `size` bytes use after their first few bytes have arrived.
std::size_t bytes_of_begun_requests(std::size_t calls, std::size_t size) {
  Methods methods;
  methods.add(
      "/Put", Rule::anyone, {.answer = [](const std::shared_ptr<Call>&, std::string_view) {}});
  kvstore::test::Client client(methods);
  const std::string begin = kvstore::test::framed(std::string(size, 'x')).substr(0, 100);
  return raftkit::test::heap_growth([&] {
    for (std::size_t i = 0; i < calls; ++i) {
      const std::int32_t id = client.call("/Put", begin, false);
      client.run();
      client.send(id, "more", false);
      client.run();
    }
  });
}

}  // namespace

TEST_CASE("A queue whose client has taken everything holds no memory", "[kvstore][grpc]") {
  std::vector<SendQueue> queues(kCount);
  std::vector<std::uint8_t> taken(2 * kMessage.size());
  const auto owner = std::make_shared<int>();
  CHECK(bytes_after([&](std::size_t i) {
          queues[i].add(kMessage, owner);
          queues[i].take(taken);
        }) < 10);
}

TEST_CASE("A queue whose client is always a little behind does not grow", "[kvstore][grpc]") {
  google::protobuf::StringValue message;
  message.set_value(kMessage);
  SendQueue queue;
  queue.add(message);
  std::vector<std::uint8_t> taken(queue.size());
  CHECK(bytes_after([&](std::size_t) {
          queue.add(message);
          queue.take(taken);
        }) < 10);
  CHECK(queue.size() == taken.size());
}

TEST_CASE("A queue frees a large message while small ones still wait", "[kvstore][grpc]") {
  google::protobuf::StringValue large;
  large.set_value(std::string(100'000, 'x'));
  std::vector<std::uint8_t> taken(kPrefixBytes + large.ByteSizeLong());
  SendQueue queue;
  CHECK(raftkit::test::heap_growth([&] {
          queue.add(large);
          for (int small = 0; small < 5; ++small)
            queue.add(google::protobuf::StringValue());
          queue.take(taken);
        }) < 10'000);
}

TEST_CASE("A stream between two messages holds no memory", "[kvstore][grpc]") {
  std::vector<MessageReader> readers(kCount, MessageReader(2 * kMessage.size()));
  CHECK(bytes_after([&](std::size_t i) {
          readers[i].add(std::string(kMessage.size(), '\0'));  // empty messages
          while (readers[i].next())
            continue;
        }) < 10);
}

TEST_CASE("A large request gets all of its memory at once, within the budget", "[kvstore][grpc]") {
  const std::size_t size = std::size_t{1} << 20;
  CHECK(bytes_of_begun_requests(1, size) > size);
  CHECK(bytes_of_begun_requests(100, size) < kRequestBudgetBytes + size);
}

TEST_CASE("A request outside the budget uses memory only for the bytes that have arrived",
          "[kvstore][grpc]") {
  const std::size_t size = kStreamWindowBytes - kPrefixBytes;
  CHECK(bytes_of_begun_requests(100, size) < 10 * size);
}

}  // namespace kvstore::http2::test

#endif
