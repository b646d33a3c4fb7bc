// What is said of calls, and what ends them.
#include <catch2/catch.hpp>

#include "client.hpp"
#include "proto/kv.pb.h"

namespace kvstore::test {

namespace {

/// Writes down what it is told.
class Journal final : public CallObserver {
 public:
  void on_start() override { text += "start "; }
  void on_received(std::size_t bytes) override { text += "<" + std::to_string(bytes) + " "; }
  void on_sent(std::size_t bytes) override { text += ">" + std::to_string(bytes) + " "; }
  void on_end(StatusCode code, std::chrono::nanoseconds took) override {
    text += "end " + std::to_string(static_cast<int>(code)) + " ";
    is_short = took < std::chrono::minutes(1);
  }

  std::string text;
  bool is_short = false;
};

/// Answers each message with its own bytes; "end" ends the call.
class Mirror final : public StreamHandler {
 public:
  explicit Mirror(Call& call) : call_(call) {}

  void receive(std::string_view message) override {
    if (message == "end") return call_.finish({StatusCode::aborted, "as you say"});
    const auto kept = std::make_shared<const std::string>(message);
    call_.send(*kept, kept);
  }
  void receive_end() override { call_.finish({}); }

 private:
  Call& call_;
};

struct Observed {
  Methods methods;
  std::shared_ptr<Journal> journal = std::make_shared<Journal>();

  Observed() {
    methods.add("/test/Host",
                Rule::anyone,
                {.answer =
                     [](const std::shared_ptr<Call>& call, std::string_view) {
                       mvccpb::KeyValue message;
                       message.set_key(std::string(call->metadata("te")) +
                                       std::string(call->metadata(":authority")) + "-");
                       call->send(message);
                       call->finish({});
                     },
                 .observer = journal});
    methods.add(
        "/test/Mirror",
        Rule::anyone,
        {.open = [](Call& call) { return std::make_unique<Mirror>(call); }, .observer = journal});
  }
};

}  // namespace

TEST_CASE("A call is counted once, with all its messages and its end", "[kvstore][grpc]") {
  Observed observed;
  std::string& text = observed.journal->text;
  Client client(observed.methods);

  client.call("/test/Host", framed("abc"));
  client.run();
  CHECK(text == "start <3 >8 end 0 ");
  CHECK(observed.journal->is_short);

  text.clear();
  client.call("/test/Mirror", framed("ab") + framed("abcd"));
  client.run();
  CHECK(text == "start <2 >7 <4 >9 end 0 ");

  text.clear();
  const auto cancelled = client.call("/test/Mirror", framed("ab"), false);
  client.run();
  client.cancel(cancelled);
  client.run();
  CHECK(text == "start <2 >7 end 1 ");
}

TEST_CASE("The fields of the protocol are no metadata", "[kvstore][grpc]") {
  Observed observed;
  Client client(observed.methods);
  const auto id = client.call("/test/Host", framed(""));
  client.run();
  CHECK(client.answer(id).bytes == framed("\n\x01-"));
}

TEST_CASE("A call that the server ends is over, though the client could send more",
          "[kvstore][grpc]") {
  Observed observed;
  Client client(observed.methods);
  const auto id = client.call("/test/Mirror", framed("end") + framed("more"), false);
  client.run();
  CHECK(client.answer(id).status() == "10");
  CHECK(client.answer(id).is_closed);
  CHECK(client.answer(id).error == 0);
  CHECK(observed.journal->text == "start <3 end 10 ");
}

TEST_CASE("A client that gets answers may ask for signs of life between them", "[kvstore][grpc]") {
  Observed observed;
  Client client(observed.methods);
  for (int i = 0; i < 20; ++i) {
    client.call("/test/Host", framed(""));
    client.ping();
    client.run();
  }
  CHECK(client.goaway().empty());
}

}  // namespace kvstore::test
