// The socket and the status port of a running Service.
#include <unistd.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "base/records.hpp"
#include "control/local_socket.hpp"
#include "control/protocol.hpp"
#include "transport/asio.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::served {

using Catch::Contains;
using Kind = control::Reply::Kind;

/// Two members, of which the first has a status port.
class Served : public Services {
 public:
  Served() : Services(2) {
    LaunchOptions first = member(0);
    first.member.listen_status_urls = {url_};
    start(0, first);
    start(1);
    await_leader();
  }

  [[nodiscard]] std::string http(const std::string& request) const {
    boost::asio::io_context io;
    transport::tcp::socket client(io);
    boost::asio::connect(client, transport::tcp::resolver(io).resolve(url_.host(), url_.port()));
    boost::asio::write(client, boost::asio::buffer(request + " HTTP/1.1\r\nHost: a\r\n\r\n"));
    std::string text;
    error_code end;
    boost::asio::read(client, boost::asio::dynamic_buffer(text), end);
    return text;
  }

  /// Sends the request in two pieces, and returns the last reply.
  [[nodiscard]] control::Reply ctl(std::size_t number, const control::Request& request) const {
    const int socket = must(control::connect_locally(member(number).member.data_dir));
    const std::string frame = control::frame_of(base::encode_record(request));
    CHECK(::write(socket, frame.data(), 5) == 5);
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
    CHECK(::write(socket, &frame.at(5), frame.size() - 5) > 0);
    std::string bytes;
    for (char next = 0; ::read(socket, &next, 1) == 1;)
      bytes += next;
    ::close(socket);
    control::Reply last;
    while (const auto record = must(control::take_frame(bytes, control::kMaxReplyBytes)))
      last = must(base::decode_record<control::Reply>(*record));
    return last;
  }

 private:
  config::Url url_ = config::parse_url_list(places.url(3)).value().front();
};

TEST_CASE_METHOD(Served, "The status port serves its pages, and only reads") {
  wait_until([&] { return http("GET /readyz").ends_with("ok\n"); });

  CHECK_THAT(http("GET /"), Contains("text/html"));
  CHECK_THAT(http("GET /page.js"), Contains("text/javascript"));
  CHECK_THAT(http("GET /status.json"),
             Contains("\"self\":\"m0\"") && !Contains("\"cluster_id\":\"0000000000000000\""));
  CHECK_THAT(http("GET /metrics"), Contains("raftkit_problems{") && Contains("has_leader 1"));
  CHECK_THAT(http("HEAD /livez"), Contains(" 200 ") && Catch::EndsWith("\r\n\r\n"));
  CHECK_THAT(http("DELETE /"), Contains(" 405 "));
  CHECK_THAT(http("GET /other"), Contains(" 404 "));
  CHECK_THAT(http("nonsense"), Contains(" 400 "));
  stop(1);
  wait_until([&] { return http("GET /readyz").find(" 503 ") != std::string::npos; });
  CHECK_THAT(http("GET /livez"), Contains(" 200 "));
}

TEST_CASE_METHOD(Served, "A command goes to the member that can carry it out") {
  const std::size_t follower = 1 - await_leader();
  CHECK(ctl(follower, {.words = {"wait"}}).kind == Kind::done);

  CHECK(ctl(follower, {.words = {"move-leader"}}).kind == Kind::done);

  CHECK(await_leader() == follower);
  CHECK_THAT(ctl(0, {.words = {"events"}}).text, Contains("through"));
  CHECK_THAT(ctl(0, {.words = {"pause"}}).text, Contains("needs a program with PlacementOptions"));
  CHECK_THAT(ctl(0, {.words = {"restart"}}).text, Contains("single member"));
  CHECK_THAT(ctl(0, {.words = {"add-replica", "m1"}}).text, Contains("needs hosts"));
  CHECK_THAT(ctl(0, {.words = {"groups"}, .group = GroupId{1}}).text, Contains("only one group"));
  CHECK_THAT(ctl(0, {.words = {"add-learner", "http://127.0.0.1:1"}}).text,
             Contains("--initial-join=" + places.url(0)) && Contains("promote it"));
}

TEST_CASE_METHOD(Served, "A backup is noted, and asks before it overwrites a file") {
  const TemporaryDirectory root;
  const control::Request backup{.words = {"backup", root.path() + "/file"}, .is_json = true};
  CHECK(ctl(1, {.words = {"wait"}}).kind == Kind::done);

  CHECK_THAT(ctl(1, backup).text, Contains("\"stale\":false"));

  CHECK(ctl(1, backup).kind == Kind::question);
  stop(1);
  start(1);
  CHECK_THAT(ctl(1, {.words = {"wait"}, .is_json = true}).text,
             Contains("\"ok\":true") && !Contains("\"backup_seconds\":null") &&
                 !Contains("\"free_mib\":null"));
}

}  // namespace raftkit::test::served
