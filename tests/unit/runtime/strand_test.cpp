// raftkit's own strand, as a transport sees it through its executor.
#include "runtime/strand.hpp"

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

namespace raftkit::test::strand_test {

namespace asio = boost::asio;

struct Loop {
  auto note(char letter) {
    return [this, letter] { order += letter; };
  }

  asio::io_context io;
  std::shared_ptr<runtime::Strand> strand = std::make_shared<runtime::Strand>(io.get_executor());
  asio::any_io_executor executor = strand->executor();
  std::string order;
};

TEST_CASE("A strand runs a dispatched handler at once only on a thread of its context",
          "[strand]") {
  Loop loop;
  asio::dispatch(loop.executor, [&] {
    loop.strand->defer(loop.note('e'));
    asio::post(loop.executor, loop.note('c'));
    asio::dispatch(loop.executor, loop.note('a'));
    loop.order += 'b';
  });
  asio::post(loop.io, loop.note('d'));
  CHECK(loop.order.empty());

  loop.io.run();

  CHECK(loop.order == "abcde");
}

TEST_CASE("A strand that always has work lets the context's other work run", "[strand]") {
  Loop loop;
  int rounds = 0;
  std::function<void()> again = [&] {
    if (loop.order.empty() && ++rounds < 1'000) asio::post(loop.executor, again);
  };
  again();
  asio::post(loop.io, loop.note('a'));

  loop.io.run();

  CHECK(rounds < 10);
}

TEST_CASE("A strand goes on in order after a handler has thrown", "[strand]") {
  Loop loop;
  asio::post(loop.executor, [&] {
    asio::post(loop.executor, loop.note('b'));
    throw std::runtime_error("from a transport");
  });
  asio::post(loop.executor, loop.note('a'));

  CHECK_THROWS_AS(loop.io.run(), std::runtime_error);
  loop.io.run();

  CHECK(loop.order == "ab");
}

TEST_CASE("Handlers that own their strand end with a context that never runs them", "[strand]") {
  std::weak_ptr<runtime::Strand> strand;
  {
    Loop loop;
    strand = loop.strand;
    const auto post_at_end = [own = loop.strand](void*) { own->post([own] {}); };
    loop.strand->post([guard = std::shared_ptr<void>(nullptr, post_at_end)] {});
  }
  CHECK(strand.expired());
}

TEST_CASE("A strand's executor can keep its context running", "[strand]") {
  Loop loop;
  asio::any_io_executor work =
      asio::prefer(loop.executor, asio::execution::outstanding_work_t::tracked);
  loop.io.poll();
  CHECK_FALSE(loop.io.stopped());

  work = asio::any_io_executor();

  CHECK(loop.io.stopped());
}

TEST_CASE("A strand runs one handler at a time on several threads", "[strand]") {
  constexpr int handlers = 4'000;
  Loop loop;
  int count = 0;
  const auto add_one = [&count] {
    const int before = count;
    if (before % 64 == 0) std::this_thread::yield();
    count = before + 1;
  };
  for (int pair = 0; pair < handlers / 2; ++pair) {
    asio::post(loop.io, [&] { asio::dispatch(loop.executor, add_one); });
    asio::post(loop.io, [&] { asio::post(loop.executor, add_one); });
  }

  std::vector<std::thread> threads(4);
  for (std::thread& thread : threads)
    thread = std::thread([&] { loop.io.run(); });
  for (std::thread& thread : threads)
    thread.join();

  CHECK(count == handlers);
}

}  // namespace raftkit::test::strand_test
