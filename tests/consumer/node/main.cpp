// A durable cluster of one that needs only Boost, protobuf and OpenSSL: Node, the TCP transport and
// the write-ahead log. Each run adds one to a count, which it prints.
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>

#include "raftkit/node.hpp"
#include "raftkit/storage.hpp"
#include "raftkit/tcp_transport.hpp"

namespace {

class Count final : public raftkit::StateMachine {
 public:
  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId /*last*/,
             std::span<raftkit::Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i)
      results[i] = raftkit::Bytes::copy_of(std::to_string(++count_));
  }

 private:
  int count_ = 0;
};

raftkit::Result<std::unique_ptr<raftkit::Node>> make_node(boost::asio::io_context& io,
                                                          raftkit::StateMachine& state_machine,
                                                          const std::string& directory,
                                                          const std::string& url) {
  raftkit::storage::Disk& disk = raftkit::storage::posix_disk();
  auto log = raftkit::storage::open_wal_log_storage(disk, {.directory = directory + "/wal"});
  if (!log) return log.error();
  auto snapshots = raftkit::storage::open_file_snapshot_store(disk, directory + "/snapshots");
  if (!snapshots) return snapshots.error();

  raftkit::NodeOptions options;
  options.cluster = raftkit::ClusterId{1};
  options.self = {.id = raftkit::NodeId{1}, .peer_urls = {url}, .store = raftkit::StoreId{1}};
  raftkit::Membership founders;
  founders.voters = {options.self.id};
  founders.members = {{.id = options.self.id, .peer_urls = {url}}};
  options.bootstrap = std::make_shared<const raftkit::Membership>(founders);

  const auto tcp = [url](const boost::asio::any_io_executor& executor) {
    return raftkit::make_tcp_transport(executor, {.listen_urls = {url}}, raftkit::null_log_sink());
  };
  return raftkit::Node::create(io.get_executor(),
                               options,
                               {.log = *std::move(log),
                                .snapshots = *std::move(snapshots),
                                .transport = tcp,
                                .state_machine = state_machine});
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): it ends the test then
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (arguments.size() != 3) return 2;  // DIRECTORY PORT
  boost::asio::io_context io;
  Count count;
  auto node = make_node(io, count, arguments[1], std::string("http://127.0.0.1:") + arguments[2]);
  if (!node) {
    std::cerr << node.error().message() << '\n';
    return 1;
  }
  int status = 1;
  (*node)->async_propose(raftkit::Bytes::copy_of("count"),
                         [&](raftkit::error_code failed, const raftkit::ProposeResult& done) {
                           std::cout << (failed ? failed.message() : done.result.view()) << '\n';
                           status = failed ? 1 : 0;
                           (*node)->async_stop([&](raftkit::error_code) { io.stop(); });
                         });
  io.run();
  return status;
}
