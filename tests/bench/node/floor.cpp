#include "bench/node/floor.hpp"

#include <array>
#include <poll.h>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "raftkit/disk.hpp"

namespace raftkit::bench {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;

constexpr std::array<std::byte, kCommandBytes> kCommand{};

class SyncedFile {
 public:
  explicit SyncedFile(const std::string& path) {
    auto file = storage::posix_disk().open_writable(path, storage::Disk::Open::truncate);
    if (!file) throw std::runtime_error(file.error().message());
    file_ = *std::move(file);
    while (file_->size() < (1U << 20))
      check(file_->append(kCommand));
    check(file_->sync());
  }

  void write() {
    check(file_->write_at(offset_, kCommand));
    check(file_->sync());
    offset_ = (offset_ + kCommandBytes) % file_->size();
  }

 private:
  static void check(const Result<void>& outcome) {
    if (!outcome) throw std::runtime_error(outcome.error().message());
  }

  std::unique_ptr<storage::WritableFile> file_;
  std::uint64_t offset_ = 0;
};

/// A process that calls `work` once for all that has arrived, and sends that back.
class Echo {
 public:
  explicit Echo(const std::function<void()>& work) {
    tcp::acceptor acceptor(io_, {asio::ip::address_v4::loopback(), 0});
    socket_.connect(acceptor.local_endpoint());
    tcp::socket other = acceptor.accept();
    socket_.set_option(tcp::no_delay(true));
    other.set_option(tcp::no_delay(true));
    child_ = std::make_unique<Child>([&] {
      for (;;) {
        const std::size_t count = other.read_some(asio::buffer(room_));
        work();
        asio::write(other, asio::buffer(room_, count));
      }
    });
  }

  void send() { unanswered_ += asio::write(socket_, asio::buffer(kCommand)); }
  void receive() { unanswered_ -= socket_.read_some(asio::buffer(room_)); }
  [[nodiscard]] bool has_answered() const { return unanswered_ == 0; }
  [[nodiscard]] pollfd readable() { return {socket_.native_handle(), POLLIN, 0}; }

 private:
  asio::io_context io_;
  tcp::socket socket_{io_};
  std::array<std::byte, 64 * kCommandBytes> room_{};
  std::size_t unanswered_ = 0;
  std::unique_ptr<Child> child_;
};

}  // namespace

Latencies measure_sync(const std::string& directory, Seconds time) {
  SyncedFile file(directory + "/floor0");
  return repeat_for(time, [&] { file.write(); });
}

Latencies measure_round_trip(Seconds time) {
  Echo echo([] {});
  return repeat_for(time, [&] {
    for (echo.send(); !echo.has_answered();)
      echo.receive();
  });
}

Latencies measure_bare_commit(const std::string& directory, Seconds time) {
  std::array files = {SyncedFile(directory + "/floor0"),
                      SyncedFile(directory + "/floor1"),
                      SyncedFile(directory + "/floor2")};
  Echo first([&] { files[1].write(); });
  Echo second([&] { files[2].write(); });
  return repeat_for(time, [&] {
    first.send();
    second.send();
    files[0].write();
    while (!first.has_answered() && !second.has_answered()) {
      std::array sockets = {first.readable(), second.readable()};
      ::poll(sockets.data(), sockets.size(), -1);
      if (sockets[0].revents != 0) first.receive();
      if (sockets[1].revents != 0) second.receive();
    }
  });
}

}  // namespace raftkit::bench
