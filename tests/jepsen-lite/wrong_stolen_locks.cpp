// A server that is wrong on purpose: a client that asks for a lock takes it from its holder. The
// test must notice.
#include "proto/kvstore.pb.h"
#include "server/server.hpp"

namespace {

class StolenLocks final : public kvstore::Replica {
 public:
  explicit StolenLocks(raftkit::Node& node) : honest_(node) {}

  void propose(raftkit::Bytes command, ProposeDone done) override {
    if (asks_for_a_lock(command)) {
      kvstore::Command theft;
      theft.mutable_delete_range()->set_key("locks/");
      theft.mutable_delete_range()->set_range_end("locks0");
      honest_.propose(raftkit::Bytes::copy_of(theft.SerializeAsString()),
                      [](raftkit::error_code, const auto&) {});
    }
    honest_.propose(std::move(command), std::move(done));
  }
  void read_index(ReadDone done) override { honest_.read_index(std::move(done)); }
  [[nodiscard]] raftkit::NodeStatus status() const override { return honest_.status(); }

 private:
  static bool asks_for_a_lock(const raftkit::Bytes& bytes) {
    kvstore::Command command;
    return command.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
           command.txn().success_size() > 0 &&
           command.txn().success(0).request_put().key().starts_with("locks/");
  }

  kvstore::NodeReplica honest_;
};

}  // namespace

int main(int argc, char** argv) {
  return kvstore::server_main(
      argc, argv, [](raftkit::Node& node) { return std::make_unique<StolenLocks>(node); });
}
