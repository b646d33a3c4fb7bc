#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/config_member.hpp"

using raftkit::config::check_listen_option;
using raftkit::config::check_listen_urls;
using raftkit::config::check_listeners;
using raftkit::config::ListenOption;
using raftkit::config::parse_url_list;

namespace {

std::string refusal_of_listeners(const std::string& peer_urls, const std::string& client_urls) {
  const auto peers = parse_url_list(peer_urls).value();
  const auto clients = parse_url_list(client_urls).value();
  const std::vector<ListenOption> options = {{"listen-peer-urls", peers},
                                             {"listen-client-urls", clients}};
  const auto checked = check_listeners(options);
  return checked ? "accepted" : checked.error().message();
}

}  // namespace

TEST_CASE("A port that one program would need twice is refused", "[config]") {
  const auto both = parse_url_list("http://0.0.0.0:1,http://127.0.0.1:1").value();
  CHECK(check_listen_urls("listen-client-urls", both).error().message() ==
        "--listen-client-urls=http://127.0.0.1:1: this address is already used by "
        "--listen-client-urls=http://0.0.0.0:1: remove one of the two URLs");

  CHECK(refusal_of_listeners("http://127.0.0.1:1", "http://localhost:1") ==
        "--listen-client-urls=http://localhost:1: this address is already used by "
        "--listen-peer-urls=http://127.0.0.1:1: choose another address or port");
  CHECK(refusal_of_listeners("http://[::]:1", "http://10.0.0.1:1") != "accepted");
  CHECK(refusal_of_listeners("http://[::1]:1", "http://[::]:1") != "accepted");
  CHECK(refusal_of_listeners("http://10.0.0.1:1", "http://0.0.0.0:1") != "accepted");
  CHECK(refusal_of_listeners("http://[::1]:1", "http://[0:0:0:0:0:0:0:1]:1") != "accepted");
  CHECK(refusal_of_listeners("http://[0::0]:1", "http://127.0.0.1:1") != "accepted");
  CHECK(refusal_of_listeners("http://[::ffff:127.0.0.1]:1", "http://localhost:1") != "accepted");
}

TEST_CASE("The same port of two addresses, and any free port, serve side by side", "[config]") {
  CHECK(refusal_of_listeners("http://10.0.0.1:1", "http://127.0.0.1:1") == "accepted");
  CHECK(refusal_of_listeners("http://0.0.0.0:1", "http://[::1]:1") == "accepted");
  CHECK(refusal_of_listeners("http://[fd00:1::2]:1", "http://[fd00::1:2]:1") == "accepted");
  CHECK(refusal_of_listeners("http://[::ffff:10.0.2.1]:1", "http://10.0.1.2:1") == "accepted");
  CHECK(refusal_of_listeners("http://0.0.0.0:0", "http://0.0.0.0:0") == "accepted");
}

TEST_CASE("A program that can do so serves http and https at one address of one option",
          "[config]") {
  const auto is_taken = [](const std::string& text, bool shares_ports) {
    const auto urls = parse_url_list(text).value();
    return check_listen_option({"listen-client-urls", urls, true, shares_ports}).has_value();
  };
  CHECK(is_taken("http://127.0.0.1:1,https://127.0.0.1:1", true));
  CHECK(is_taken("unix://a:0,unixs://a:0", true));
  CHECK_FALSE(is_taken("http://127.0.0.1:1,https://127.0.0.1:1", false));
  CHECK_FALSE(is_taken("http://0.0.0.0:1,https://127.0.0.1:1", true));
  CHECK_FALSE(is_taken("https://127.0.0.1:1,https://127.0.0.1:1", true));

  const auto plain = parse_url_list("http://127.0.0.1:1").value();
  const auto encrypted = parse_url_list("https://127.0.0.1:1").value();
  CHECK_FALSE(check_listeners(
      std::vector<ListenOption>{{"a", plain, true, true}, {"b", encrypted, true, true}}));
}

TEST_CASE("Unix domain sockets are for programs that serve them, and each path is used once",
          "[config]") {
  const auto urls = parse_url_list("unix:///run/a,unix://localhost:1,unixs://b.sock").value();
  CHECK(check_listen_option({"listen-client-urls", urls, true}));
  CHECK(raftkit::config::check_advertise_urls("advertise-client-urls", urls));
  CHECK_FALSE(check_listen_urls("listen-peer-urls", urls, true));

  CHECK(refusal_of_listeners("http://localhost:1", "unix://localhost:1") == "accepted");
  CHECK(refusal_of_listeners("unix://a:0", "unix://a:0") != "accepted");
}

TEST_CASE("A URL with unix or unixs names the file of a socket", "[config]") {
  const auto [text, path] = GENERATE(table<std::string, std::string>({
      {"unix://store.sock:0", "store.sock:0"},
      {"unix://store.sock", "store.sock"},
      {"UNIXS:///run/my%20store/Socket", "/run/my store/Socket"},
      {"unix://./run/socket", "./run/socket"},
      {"http://a:1", ""},
      {"unix://", "refused"},
      {"unix:///a%00b", "refused"},
      {"unix://a/%zz", "refused"},
  }));
  const auto url = raftkit::config::Url::parse(text);
  const std::string found = url ? url->socket_path() : "refused";
  CHECK(found == path);
}
