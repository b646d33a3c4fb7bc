// Which query may answer which caller of a watch.
#include "runtime/shared_watches.hpp"

#include <boost/asio/system_executor.hpp>

#include "runtime/group_watches.hpp"
#include "support/results.hpp"

namespace raftkit::test::shared_watches {

using runtime::SharedWatches;

/// Notes "q" for a query, "p" for a parked request, "w" for its withdrawal, and each answer.
class Sharing : private SharedWatches::Port {
 public:
  std::shared_ptr<std::atomic<bool>> add(const std::string& name, std::stop_token stop = {}) {
    const auto done = [this, name](const Result<Bytes>& given) {
      steps_ += " " + name + "=" + std::string(given ? given->view() : "error");
    };
    runtime::WatchCall call{
        {},
        Bytes::copy_of("?"),
        Bytes::copy_of("old"),
        {with_limits({.stop = std::move(stop)}, detail::AtOnce<decltype(done)>{done}),
         boost::asio::system_executor(),
         detail::Effect::read}};
    auto flag = call.is_unchanged;
    watches.add(std::move(call), budget);
    return flag;
  }
  void answer(std::string_view text) { watches.on_answer(watch, Bytes::copy_of(text)); }
  std::string take_steps() { return std::exchange(steps_, {}); }

  SharedWatches watches{*this};
  SharedWatches::WatchPtr watch;
  bool has_touch = true;
  runtime::WatchBudget budget;

 private:
  void query(const SharedWatches::WatchPtr& asked, const detail::CallPtr& /*call*/) override {
    watch = asked;
    steps_ += "q";
  }
  void park(const SharedWatches::WatchPtr& /*watch*/) override { steps_ += "p"; }
  void withdraw(const SharedWatches::Watch& /*watch*/) override { steps_ += "w"; }
  [[nodiscard]] bool is_in_touch(const SharedWatches::Watch& /*watch*/) const override {
    return has_touch;
  }

  std::string steps_;
};

TEST_CASE_METHOD(Sharing, "A query answers only the callers that came before it") {
  add("a");
  add("b");
  add("c");

  answer("new");
  CHECK(take_steps() == "q a=newq");
  answer("newer");

  CHECK(take_steps() == " b=newer c=newer");
  CHECK(watches.is_empty());
}

TEST_CASE_METHOD(Sharing, "A query vouches only for the callers that came before it") {
  const auto first = add("a");
  const auto second = add("b");

  answer("old");
  CHECK((*first && !*second));
  answer("old");

  CHECK(*second);
  CHECK(take_steps() == "qqp");
}

TEST_CASE_METHOD(Sharing, "A hint during a query parks the watch again") {
  add("a");
  answer("old");
  add("b");

  watches.on_hint(watch);
  answer("old");

  CHECK(take_steps() == "qpqp");
}

TEST_CASE_METHOD(Sharing, "A failed query ends only the callers that have needed it") {
  const auto first = add("a");
  answer("old");
  add("b");

  watches.on_answer(watch, Errc::timed_out);
  CHECK(*first);
  CHECK(take_steps() == "qpq b=error");
  watches.on_hint(watch);
  watches.on_answer(watch, Errc::timed_out);

  CHECK_FALSE(*first);
  CHECK(take_steps() == "q a=error");
}

TEST_CASE_METHOD(Sharing, "A change that a newcomer's query finds withdraws the parked request") {
  add("a");
  answer("old");
  add("b");

  answer("new");

  CHECK(take_steps() == "qpqw a=new b=new");
}

TEST_CASE_METHOD(Sharing, "A caller without memory is refused, also if its watch exists") {
  add("a");
  const auto all = budget.take_place({}, std::size_t{128} << 20);

  add("b");

  CHECK(take_steps() == "q b=error");
}

TEST_CASE_METHOD(Sharing, "A watch ends with its last caller") {
  std::vector<std::stop_source> stops(2);
  add("a", stops[0].get_token());
  answer("old");
  add("b", stops[1].get_token());

  stops[0].request_stop();
  watches.review();
  CHECK_FALSE(watches.is_empty());
  stops[1].request_stop();
  watches.review();
  answer("old");

  CHECK(watches.is_empty());
  CHECK(take_steps() == "qpq a=error b=errorw");
}

TEST_CASE_METHOD(Sharing, "Two reviews without touch end the vouching, and a query restores it") {
  const auto is_unchanged = add("a");
  answer("old");
  watches.review();
  has_touch = false;

  watches.review();
  CHECK(*is_unchanged);
  watches.review();
  CHECK_FALSE(*is_unchanged);

  has_touch = true;
  watches.review();
  CHECK_FALSE(*is_unchanged);
  answer("old");
  CHECK(*is_unchanged);
  watches.review();
  CHECK(take_steps() == "qpq");
}

}  // namespace raftkit::test::shared_watches
