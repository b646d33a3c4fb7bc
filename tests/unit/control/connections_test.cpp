// The connections of the control thread, and the tool's files at their other end.
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "control/listener.hpp"
#include "control/tool_disk.hpp"
#include "support/results.hpp"

namespace raftkit::test::connections {

using control::Connection;
using transport::tcp;

/// A listener on loopback, whose connections take each byte as an order.
class Listening {
 public:
  Listening() {
    tcp::acceptor acceptor(io_, {boost::asio::ip::address_v4::loopback(), 0});
    address_ = acceptor.local_endpoint();
    listener_.emplace(std::move(acceptor), [this](Stream::Socket socket) {
      auto connection = std::make_shared<Connection>(std::move(socket));
      connection->start([this](Connection& own, std::string_view bytes) {
        obey(own, bytes.front());
        return true;
      });
      return connection;
    });
  }

  tcp::socket connect(std::string_view order) {
    tcp::socket client(io_);
    client.connect(address_);
    boost::asio::write(client, boost::asio::buffer(order));
    run();
    return client;
  }
  void run() {
    while (io_.run_one_for(std::chrono::milliseconds(2)) > 0) {
    }
  }
  /// Returns what has arrived, and then "." if the connection is closed.
  static std::string received(tcp::socket& client) {
    client.non_blocking(true);
    std::string text;
    error_code end;
    boost::asio::read(client, boost::asio::dynamic_buffer(text), end);
    return end == boost::asio::error::would_block ? text : text + ".";
  }

  std::stop_source work;

 private:
  void obey(Connection& own, char order) const {
    if (order == 'w') return own.await(work);
    own.await(work);
    own.offer("1");
    own.offer("dropped");
    own.send("2");
    own.finish("3");
    own.send("late");
  }

  boost::asio::io_context io_;
  tcp::endpoint address_;
  std::optional<control::Listener> listener_;
};

TEST_CASE_METHOD(Listening, "A connection drops only offers, and closes after its last reply") {
  tcp::socket client = connect("r");

  CHECK(received(client) == "123.");
  CHECK_FALSE(work.stop_requested());
}

TEST_CASE_METHOD(Listening, "The end of a connection stops its work") {
  tcp::socket client = connect("w");
  CHECK_FALSE(work.stop_requested());

  client.close();
  run();

  CHECK(work.stop_requested());
}

TEST_CASE_METHOD(Listening, "The 65th connection closes the oldest one without work") {
  tcp::socket working = connect("w");
  std::vector<tcp::socket> idle;
  while (idle.size() < 63)
    idle.push_back(connect(""));
  CHECK(received(idle.front()).empty());

  idle.push_back(connect(""));

  CHECK(received(idle.at(0)) == ".");
  CHECK(received(idle.at(1)).empty());
  CHECK(received(working).empty());
}

TEST_CASE("The tool's files are written at their end, and read as far as the tool answers") {
  std::vector<control::FileCall> calls;
  control::FileAnswer answer{.data = "abc", .size = 3};
  std::optional<control::ToolDisk> disk;
  disk.emplace([&](const control::Reply& reply) {
    calls.push_back(reply.file.value());
    disk->on_answer(answer);
  });
  const auto written = must(disk->open_writable("f", storage::Disk::Open::truncate));
  const Bytes five = Bytes::copy_of("12345");
  std::array<std::byte, 8> buffer = {};

  must(written->append(five.span()));
  must(written->write_at(0, five.span().first(1)));
  must(written->append(five.span()));

  CHECK(calls.back().offset == 5);
  const auto read = must(disk->open_readable("f"));
  CHECK(read->size() == 3);
  CHECK(must(read->read_at(0, buffer)) == 3);
  CHECK(must(read->read_at(0, std::span(buffer).first(2))) == 2);
  CHECK(disk->exists("f"));
  answer = {Errc::out_of_space, "no room"};
  CHECK(message_of(written->sync()) == "no room");
  CHECK_FALSE(disk->exists("f"));
  CHECK_FALSE(disk->lock("f"));
}

}  // namespace raftkit::test::connections
