// The transports prepare a lazy source before they connect, so that no timeout applies to it.
#include <future>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <catch2/catch.hpp>

#include "transport/snapshots/snapshot_transfers.hpp"
#include "trees.hpp"

namespace raftkit::test::preparation {

/// Records the attempt, and fails it.
class RefusingConnector final : public transport::SnapshotConnector {
 public:
  RefusingConnector(boost::asio::io_context& io, std::vector<std::string>& events)
      : io_(io), events_(events) {}

  void connect(NodeId /*peer*/, OnConnected on_connected) override {
    events_.emplace_back("connect");
    boost::asio::post(io_, [done = std::move(on_connected)] { done(Errc::peer_unreachable); });
  }
  void cancel(NodeId /*peer*/) override {}

 private:
  boost::asio::io_context& io_;
  std::vector<std::string>& events_;
};

/// Sends a lazy source whose production waits for `proceed`.
struct Transfer {
  Transfer() {
    auto snapshots = storage::FileSnapshots::open(disk, "/staging").value();
    auto source = snapshots.capture_lazily({}, [this](const std::string& path) {
      may_proceed.wait();
      write_tree(disk, path, sample_tree());
      events.emplace_back("produce");
      return Result<void>();
    });
    transfers.send(
        {}, std::move(source), [this](const Result<void>& result) { outcome = code_of(result); });
  }

  testing::MemoryDisk disk;
  std::vector<std::string> events;
  std::promise<void> proceed;
  std::future<void> may_proceed = proceed.get_future();
  error_code outcome;
  boost::asio::io_context io;
  transport::SnapshotTransfers transfers{
      std::make_shared<transport::TransportContext>(io.get_executor(), null_log_sink()),
      {},
      std::make_unique<RefusingConnector>(io, events)};
};

TEST_CASE("The sender connects only when a lazy source has produced its files") {
  Transfer transfer;

  transfer.proceed.set_value();
  transfer.io.run();

  CHECK(transfer.events == std::vector<std::string>{"produce", "connect"});
  CHECK(transfer.outcome == Errc::peer_unreachable);
  CHECK(transfer.disk.files().empty());
}

TEST_CASE("A transport that stops while a source is prepared waits for it, and does not connect") {
  Transfer transfer;

  transfer.transfers.stop([&] { transfer.events.emplace_back("idle"); });
  transfer.proceed.set_value();
  transfer.io.run();

  CHECK(transfer.events == std::vector<std::string>{"produce", "idle"});
  CHECK(transfer.outcome == Errc::stopped);
  CHECK(transfer.disk.files().empty());
}

TEST_CASE("Opening the snapshots removes only their own temporary files", "[storage][snapshot]") {
  testing::MemoryDisk disk;
  for (const char* name : {"/home/database", "/home/1"})
    write_tree(disk, name, sample_tree());
  const std::vector<std::string> own = disk.files();
  auto snapshots = storage::FileSnapshots::open(disk, "/home").value();
  const auto unread = snapshots.capture({}, [&](const std::string& path) {
    write_tree(disk, path, sample_tree());
    return Result<void>();
  });
  REQUIRE(disk.files().size() > own.size());

  REQUIRE(storage::FileSnapshots::open(disk, "/home"));

  CHECK(disk.files() == own);
}

}  // namespace raftkit::test::preparation
