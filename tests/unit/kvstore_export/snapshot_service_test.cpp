#include "maintenance/snapshot_service.hpp"

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <catch2/catch.hpp>

#include "../kvstore_rpc/guarded_server.hpp"
#include "read_back.hpp"

namespace kvstore::test {
namespace {

/// A client of Snapshot that reads only when the test says so.
class SnapshotClient final : public Call {
 public:
  SnapshotClient(Executor executor, const ClientInfo& client, std::string token)
      : Call(std::move(executor), std::make_shared<const ClientInfo>(client)),
        token_(std::move(token)) {}

  [[nodiscard]] std::string_view metadata(std::string_view name) const override {
    return name == "token" ? std::string_view(token_) : "";
  }
  void send(const google::protobuf::MessageLite& message) override {
    send(message.SerializeAsString(), nullptr);
  }
  void send(std::string_view message, std::shared_ptr<const void> /*owner*/) override {
    etcdserverpb::SnapshotResponse response;
    if (!response.ParseFromString(std::string(message))) throw std::runtime_error("no response");
    file += response.blob();
    unread += message.size();
  }
  void finish(Status how) override { status = std::move(how); }
  void abort() override { is_aborted = true; }
  [[nodiscard]] std::size_t waiting_bytes() const override { return unread; }

  [[nodiscard]] bool has_hash() const { return file.size() % 512 == 32; }

  std::string file;
  std::size_t unread = 0;
  std::optional<Status> status;
  bool is_aborted = false;
  std::unique_ptr<StreamHandler> handler;

 private:
  std::string token_;
};

/// Its store has more data than the service buffers for a client. Calls are made as root.
class SnapshotServer : public GuardedServer {
 public:
  using Client = std::shared_ptr<SnapshotClient>;
  static constexpr std::size_t kStallBytes = std::size_t{512} << 10;

  SnapshotServer() {
    for (const char* key : {"a/1", "a/2", "a/3"})
      apply(command_of(put_of(key, std::string(1'000'000, 'v'))));
    token = log_in("root");
    context().leader_absence->set(true, LeaderAbsence::Clock::now());
    service.add_to(own_methods_);
    access_guard.guard(own_methods_);
  }

  Client start() {
    auto call = std::make_shared<SnapshotClient>(executor_, client, token);
    call->handler = own_methods_.find("/etcdserverpb.Maintenance/Snapshot")->open(*call);
    call->handler->receive("");
    call->handler->receive_end();
    return call;
  }
  /// Runs until the service waits for the client to read, or has refused it.
  Client start_and_stall() {
    Client call = start();
    run_until([&] { return call->status || call->unread >= kStallBytes; });
    return call;
  }
  Status read_all(const Client& call) {
    run_until([&] {
      call->unread = 0;
      call->handler->on_writable();
      return call->status.has_value() || call->unread > 0;
    });
    return call->status ? *call->status : read_all(call);
  }
  void raise_corrupt_alarm() {
    Command command;
    command.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
    command.mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
    command.mutable_alarm()->set_memberid(now.id.value);
    apply(command);
  }

  SnapshotService service{context(), {"scratch", &machine.disk()}};

 private:
  Call::Executor executor_ = ask<etcdserverpb::AuthStatusResponse>(
                                 "/etcdserverpb.Auth/AuthStatus", etcdserverpb::AuthStatusRequest())
                                 ->executor();
  Methods own_methods_;
};

TEST_CASE("Snapshot sends no more than the client reads, and shows the store as of its start",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  const auto call = server.start_and_stall();
  server.apply(command_of(put_of("a/later")));
  server.finish_handlers();
  CHECK(call->file.size() <= SnapshotServer::kStallBytes);

  REQUIRE(server.read_all(call).is_ok());

  CHECK(call->has_hash());
  CHECK(read_bucket(call->file, "key").size() == 3);
}

TEST_CASE("Snapshot includes the writes before its read round, with or without authentication",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  if (GENERATE(false, true)) {
    AuthChange change;
    change.mutable_disable();
    server.apply(change);
  }
  server.before_next_round = [&] { server.apply(command_of(put_of("a/acknowledged"))); };
  const auto call = server.start();

  REQUIRE(server.read_all(call).is_ok());

  CHECK(read_bucket(call->file, "key").size() == 4);
}

TEST_CASE("Only root gets a snapshot, by token or certificate, with or without a quorum",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  const std::string ann = server.log_in("ann");
  if (GENERATE(false, true)) server.read_failure = raftkit::Errc::timed_out;
  const auto text_for = [&](const std::string& token, const std::string& certificate) {
    server.token = token;
    server.client.certificate_name = certificate;
    const auto call = server.start();
    const Status status = server.read_all(call);
    return call->file.empty() ? status.text : "a snapshot";
  };

  const std::vector<std::string> for_root = {text_for(server.token, ""), text_for("", "root")};
  CHECK(for_root == std::vector<std::string>(2, "a snapshot"));
  CHECK(text_for(ann, "") == kDenied.text);
  CHECK(text_for("", "ann") == kDenied.text);
  CHECK(text_for("", "") == kNoIdentity.text);
  CHECK(text_for("not.a.token", "") == kBadToken.text);
}

TEST_CASE("A member that has long had no leader sends a snapshot without waiting for a read round",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  server.context().leader_absence->set(false, LeaderAbsence::Clock::now() - std::chrono::hours(1));
  server.before_next_round = [] { FAIL("the member has started a read round"); };

  CHECK(server.read_all(server.start()).is_ok());
}

TEST_CASE("A third snapshot is refused until one of two clients has gone", "[kvstore][snapshot]") {
  SnapshotServer server;
  const auto first = server.start_and_stall();
  const auto second = server.start_and_stall();

  const Status refused = server.read_all(server.start());
  CHECK(refused.code == StatusCode::resource_exhausted);
  CHECK_THAT(refused.text, Catch::Contains("2 snapshots already"));

  first->handler.reset();
  server.run_until([&] { return server.read_all(server.start()).is_ok(); });
  CHECK(server.read_all(second).is_ok());
}

TEST_CASE("A client that reads nothing for a minute is dropped, but a slow one is not",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  const auto stalled = server.start_and_stall();
  const auto slow = server.start_and_stall();
  const auto begin = SnapshotTransfer::Clock::now();
  server.service.tick(begin);
  --slow->unread;
  server.service.tick(begin + std::chrono::seconds(59));
  CHECK_FALSE(stalled->status);

  server.service.tick(begin + std::chrono::seconds(60));

  REQUIRE(stalled->status);
  CHECK(stalled->status->code == StatusCode::deadline_exceeded);
  CHECK(stalled->is_aborted);
  CHECK(server.read_all(slow).is_ok());
}

TEST_CASE("A CORRUPT alarm for the member ends its snapshots and refuses new ones",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  const auto running = server.start_and_stall();

  server.raise_corrupt_alarm();
  const auto refused = server.start_and_stall();
  server.service.tick(SnapshotTransfer::Clock::now());

  CHECK(server.read_all(running).text == "etcdserver: corrupt cluster");
  CHECK_FALSE(running->has_hash());
  CHECK(server.read_all(refused).text == "etcdserver: corrupt cluster");
  CHECK(refused->file.empty());
}

TEST_CASE("A snapshot ends without its hash when its caller loses the role root",
          "[kvstore][snapshot]") {
  SnapshotServer server;
  server.grant_role("ann", "root");
  server.token = server.log_in("ann");
  const auto call = server.start_and_stall();
  AuthChange change;
  change.mutable_revoke_role()->set_name("ann");
  change.mutable_revoke_role()->set_role("root");

  server.apply(change);
  server.access_guard.tick();

  CHECK(server.read_all(call).text == kDenied.text);
  CHECK_FALSE(call->has_hash());
}

TEST_CASE("A snapshot ends without its hash when the server stops", "[kvstore][snapshot]") {
  SnapshotServer server;
  const auto call = server.start_and_stall();

  server.service.stop();

  CHECK(server.read_all(call).text == "etcdserver: server stopped");
  CHECK_FALSE(call->has_hash());
}

TEST_CASE("The service removes the temporary files that a killed process has left",
          "[kvstore][snapshot]") {
  LoneServer server;
  raftkit::testing::MemoryDisk disk;
  disk.create_directories("scratch/1").value();

  const SnapshotService service(server.context(), {"scratch", &disk});

  CHECK_FALSE(disk.exists("scratch"));
}

}  // namespace
}  // namespace kvstore::test
