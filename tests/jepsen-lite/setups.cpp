#include "setups.hpp"

#include <chrono>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <stdexcept>
#include <vector>

#include "client.hpp"
#include "program.hpp"
#include "token.hpp"

namespace raftkit::jepsen {
namespace {

constexpr std::chrono::seconds kSetupPatience{30};

bool save_backup(const Cluster& cluster, std::size_t member, const std::string& path) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
  add_token(context, cluster.token());
  const auto stub = etcdserverpb::Maintenance::NewStub(connect(cluster.endpoint(member)));
  const auto pieces = stub->Snapshot(&context, {});
  std::ofstream file(path, std::ios::binary);
  for (etcdserverpb::SnapshotResponse piece; pieces->Read(&piece);)
    file << piece.blob();
  return pieces->Finish().ok();
}

void start_members(Cluster& cluster, std::size_t count) {
  for (std::size_t member = 0; member < count; ++member)
    cluster.start(member);
  for (std::size_t member = 0; member < count; ++member)
    cluster.wait_until_serving(member, kSetupPatience);
}

void add_witness(Cluster& cluster) {
  const std::size_t witness = cluster.data_members();
  etcdserverpb::MemberAddRequest request;
  request.add_peerurls(cluster.peer_url(witness));
  request.set_islearner(true);
  cluster.await("the witness is added", [&] {
    grpc::ClientContext context;
    etcdserverpb::MemberAddResponse response;
    return etcdserverpb::Cluster::NewStub(connect(cluster.endpoint(0)))
        ->MemberAdd(&context, request, &response)
        .ok();
  });
  cluster.change_flags(witness, {{"initial-cluster-state", "existing"}});
  cluster.start(witness);
  cluster.await("the witness is accepted",
                [&] { return cluster.metric(witness, "kvstore_is_witness") == 1; });
}

void restore_cluster(Cluster& cluster, const Options& options) {
  const std::string backup = options.cluster.directory + "/first.db";
  etcdserverpb::PutRequest put;
  put.set_key("~from the backup");
  put.set_value(std::string(5000, 'v'));
  cluster.await("a backup is saved", [&] {
    grpc::ClientContext context;
    etcdserverpb::PutResponse response;
    return etcdserverpb::KV::NewStub(connect(cluster.endpoint(0)))
               ->Put(&context, put, &response)
               .ok() &&
           save_backup(cluster, 0, backup);
  });
  std::string founders;
  for (std::size_t member = 0; member < cluster.size(); ++member) {
    cluster.kill(member);
    std::filesystem::remove_all(cluster.launch(member).flags.at("data-dir"));
    if (!cluster.is_witness(member))
      founders += ",n" + std::to_string(member) + "=" + cluster.peer_url(member);
  }
  for (std::size_t member = 0; member < cluster.data_members(); ++member) {
    std::vector<std::string> words = {
        cluster.server(), "snapshot", "restore", backup, "--initial-cluster=" + founders.substr(1)};
    for (const char* flag :
         {"name", "data-dir", "initial-advertise-peer-urls", "initial-cluster-token"})
      words.push_back(std::string("--") + flag + "=" + cluster.launch(member).flags.at(flag));
    if (!succeeds(words)) throw std::runtime_error("cannot restore " + backup);
  }
  start_members(cluster, cluster.data_members());
  if (cluster.has_witness()) add_witness(cluster);
}

}  // namespace

void found_cluster(Cluster& cluster, const Options& options) {
  if (options.setups.contains("upgraded")) cluster.set_server(options.older);
  start_members(cluster, cluster.size());
  if (options.setups.contains("restored")) restore_cluster(cluster, options);
}

void upgrade_cluster(Cluster& cluster, const Options& options) {
  cluster.set_server(options.cluster.server);
  for (std::size_t member = 0; member < cluster.size(); ++member) {
    std::this_thread::sleep_for(std::chrono::seconds(1));  // The clients use each mix of versions.
    cluster.kill(member);
    cluster.start(member);
    cluster.wait_until_serving(member, kSetupPatience);
  }
}

Backups::Backups(const Cluster& cluster, const Options& options)
    : thread_([this, &cluster, &options](const std::stop_token& stop) {
        const std::string file = options.cluster.directory + "/backup.db";
        const std::string restored = options.cluster.directory + "/restored";
        for (std::size_t turn = 0; !stop.stop_requested() && unusable_ == 0; ++turn) {
          if (save_backup(cluster, turn % cluster.data_members(), file)) {
            ++(succeeds(
                   {options.cluster.server, "snapshot", "restore", file, "--data-dir=" + restored})
                   ? restored_
                   : unusable_);
            std::filesystem::remove_all(restored);
          }
          std::this_thread::sleep_for(std::chrono::seconds(2));
        }
      }) {}

bool Backups::finish() {
  thread_ = {};
  std::cout << "backups: " << restored_ << " restored, " << unusable_ << " unusable\n";
  return restored_ > 0 && unusable_ == 0;
}

}  // namespace raftkit::jepsen
