#include "transport/tcp/callback_urls.hpp"

#include <catch2/catch.hpp>

using namespace raftkit::transport;  // NOLINT(google-build-using-namespace)

namespace {

CallbackUrls urls(std::vector<std::string> gives,
                  std::vector<std::string> listens,
                  const char* calls_from) {
  Hello caller;
  caller.peer_urls = std::move(gives);
  caller.listen_urls = std::move(listens);
  return callback_urls(caller, asio::ip::make_address(calls_from));
}

using Urls = std::vector<std::string>;

}  // namespace

TEST_CASE("A caller may be called back where it says it is", "[transport][callback]") {
  CHECK(urls({"http://a:1", "http://10.0.0.5:1"}, {}, "10.0.0.9").given ==
        Urls{"http://a:1", "http://10.0.0.5:1"});
  CHECK(urls({"no URL", "unix://a:1"}, {}, "10.0.0.9") == CallbackUrls{});
}

TEST_CASE("An address that every machine has counts only for a caller on this one",
          "[transport][callback]") {
  const Urls local = {"http://localhost:2380", "http://127.0.0.1:2380", "http://[::1]:2380"};
  CHECK(urls(local, {}, "10.0.0.9").given.empty());
  CHECK(urls(local, {}, "127.0.0.1").given == local);
  CHECK(urls(local, {}, "::1").given == local);
}

TEST_CASE("A caller may be called back where it listens", "[transport][callback]") {
  CHECK(urls({}, {"http://0.0.0.0:7"}, "10.0.0.9").guessed == Urls{"http://10.0.0.9:7"});
  CHECK(urls({}, {"http://[::]:7"}, "fd00::9").guessed == Urls{"http://[fd00::9]:7"});
  CHECK(urls({}, {"http://10.0.0.9:7"}, "10.0.0.9").guessed == Urls{"http://10.0.0.9:7"});
  CHECK(urls({}, {"http://127.0.0.1:7", "http://10.1.0.9:7"}, "10.0.0.9").guessed.empty());
}
