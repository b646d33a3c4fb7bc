// Messages and the bytes that they travel in.
#include <algorithm>

#include <catch2/catch.hpp>

#include "client.hpp"
#include "grpc/send_queue.hpp"
#include "proto/kv.pb.h"

namespace kvstore::test {

TEST_CASE("Messages are found however their bytes are cut", "[kvstore][grpc]") {
  const std::vector<std::string> sent = {"", "a", std::string(300, 'b'), "", "cd"};
  std::string all;
  for (const std::string& each : sent)
    all += framed(each);
  const std::size_t step = GENERATE(1U, 2U, 3U, 7U, 301U, 10'000U);

  http2::MessageReader reader(1000);
  std::vector<std::string> found;
  for (std::size_t at = 0; at < all.size(); at += step) {
    reader.add(std::string_view(all).substr(at, step));
    while (const auto message = reader.next())
      found.emplace_back(*message);
  }
  CHECK(found == sent);
  CHECK(reader.size() == 0);
}

TEST_CASE("What is too long is known from its first five bytes", "[kvstore][grpc]") {
  http2::MessageReader reader(1000);
  reader.add(framed(std::string(1001, 'x')).substr(0, 4));
  CHECK(reader.failure().is_ok());
  reader.add(framed(std::string(1001, 'x')).substr(4, 1));
  CHECK(reader.failure().code == StatusCode::resource_exhausted);
}

TEST_CASE("What is sent is taken in pieces of any size", "[kvstore][grpc]") {
  mvccpb::KeyValue message;
  message.set_key("key");
  const auto shared = std::make_shared<const std::string>(message.SerializeAsString());
  const std::size_t step = GENERATE(1U, 4U, 5U, 6U, 100U);

  http2::SendQueue queue;
  queue.add(message);
  queue.add(*shared, shared);
  queue.add(std::string_view(), nullptr);
  queue.add(message);
  const std::string expected = framed(*shared) + framed(*shared) + framed("") + framed(*shared);
  CHECK(queue.size() == expected.size());
  CHECK(shared.use_count() == 2);

  std::string taken;
  std::vector<std::uint8_t> buffer(step);
  while (const std::size_t count = queue.take(buffer))
    taken.append(reinterpret_cast<const char*>(buffer.data()), count);
  CHECK(taken == expected);
  CHECK(shared.use_count() == 1);
}

}  // namespace kvstore::test
