#include "transport/tcp/callback_urls.hpp"

#include <catch2/catch.hpp>

using namespace raftkit::transport;  // NOLINT(google-build-using-namespace)

namespace {

CallbackUrls urls(std::vector<std::string> gives, const char* calls_from) {
  Hello caller;
  caller.peer_urls = std::move(gives);
  return callback_urls(caller, asio::ip::make_address(calls_from));
}

using Urls = std::vector<std::string>;

}  // namespace

TEST_CASE("A caller may be called back where it says it is", "[transport][callback]") {
  const Urls given = {"http://a:1", "http://10.0.0.5:1"};
  CHECK(urls(given, "10.0.0.9") == CallbackUrls{given, true});
  CHECK(urls({"no URL", "unix://a:1"}, "10.0.0.9").given.empty());
}

TEST_CASE("An address that every machine has counts only for a caller on this one",
          "[transport][callback]") {
  const Urls local = {"http://localhost:2380", "http://127.0.0.1:2380", "http://[::1]:2380"};
  CHECK(urls(local, "10.0.0.9").given.empty());
  CHECK(urls(local, "127.0.0.1").given == local);
  CHECK(urls(local, "::1").given == local);
}

TEST_CASE("A caller that repeats its recorded URLs announces no move", "[transport][callback]") {
  Hello caller;
  caller.peer_urls = {"http://recorded:1"};
  caller.are_urls_recorded = true;
  caller.fallback_urls = {"http://started:1"};
  CHECK(callback_urls(caller, asio::ip::make_address("10.0.0.9")) ==
        CallbackUrls{{"http://started:1"}, false});
}
