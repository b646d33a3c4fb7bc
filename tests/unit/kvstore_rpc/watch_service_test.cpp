// Watch streams whose clients send requests faster than they read the answers.
#include "rpc/kv/watch_service.hpp"

#include <catch2/catch.hpp>

#include "member.hpp"
#include "rpc/locks/local_client.hpp"

namespace kvstore::test {

namespace {

/// A watch call whose client has stopped reading.
class UnreadWatch final : public Call {
 public:
  UnreadWatch(Executor executor, const Methods& methods, const std::string& client)
      : Call(std::move(executor), client) {
    handler_ = methods.find("/etcdserverpb.Watch/Watch")->open(*this);
  }

  /// As long as the call has room.
  void create(int count) {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("a");
    const std::string message = request.SerializeAsString();
    for (int i = 0; i < count && handler_->can_receive(); ++i)
      handler_->receive(message);
  }

  [[nodiscard]] std::string_view metadata(std::string_view /*name*/) const override { return {}; }
  void send(const google::protobuf::MessageLite& /*message*/) override {}
  void send(std::string_view /*message*/, std::shared_ptr<const void> /*owner*/) override {}
  void finish(Status how) override { status = std::move(how); }
  [[nodiscard]] std::size_t waiting_bytes() const override { return std::size_t{1} << 20; }

  std::optional<Status> status;

 private:
  std::unique_ptr<StreamHandler> handler_;
};

struct WatchService {
  explicit WatchService(std::size_t max_watcher_bytes)
      : dispatcher(*machine,
                   {.complete = [](etcdserverpb::ResponseHeader&) {},
                    .run = [](const std::function<void()>&) {},
                    .held_bytes_per_stream = 1000,
                    .max_watcher_bytes = max_watcher_bytes}) {
    add_watch_methods(methods, context, dispatcher);
  }

  boost::asio::io_context io;
  Machine machine;
  ScriptedReplica replica;
  Readers readers{{}};
  ServiceContext context{replica, *machine, readers, "3.5.24"};
  watch::Dispatcher dispatcher;
  Methods methods;
};

}  // namespace

TEST_CASE("A burst of new watchers does not end a stream whose client reads late",
          "[kvstore][rpc][watch]") {
  WatchService service(watch::DispatcherOptions().max_watcher_bytes);
  UnreadWatch call(service.io.get_executor(), service.methods, "a client");

  call.create(11'000);

  CHECK_FALSE(call.status);
  CHECK(service.dispatcher.counters().watchers == 11'000);
}

TEST_CASE("A client that only sends has to wait, and its stream goes on", "[kvstore][rpc][watch]") {
  WatchService service(watch::DispatcherOptions().max_watcher_bytes);
  UnreadWatch call(service.io.get_executor(), service.methods, "a client");

  call.create(200'000);

  CHECK_FALSE(call.status);
  CHECK(service.dispatcher.counters().watchers < 50'000);
}

TEST_CASE("A lock's watcher is created although clients have reached the limit",
          "[kvstore][rpc][watch]") {
  WatchService service(1);
  etcdserverpb::WatchCreateRequest request;
  request.set_key("a");

  const UnreadWatch client(service.io.get_executor(), service.methods, "a client");

  const LocalWatch watcher(service.methods,
                           CallOnBehalf::Origin(client),
                           request,
                           [](const Status&, const etcdserverpb::WatchResponse&) {});

  CHECK(service.dispatcher.counters().watchers == 1);
}

}  // namespace kvstore::test
