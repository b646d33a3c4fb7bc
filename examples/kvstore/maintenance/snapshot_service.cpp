#include "maintenance/snapshot_service.hpp"

#include <chrono>
#include <functional>
#include <new>
#include <utility>

#include <boost/asio/post.hpp>

#include "backup/export.hpp"
#include "rpc/access.hpp"
#include "rpc/alarms.hpp"
#include "rpc/version.hpp"

namespace kvstore {

namespace {

/// One export, as its thread sees it.
struct SnapshotJob {
  const ServiceContext& context;
  SnapshotScratch scratch;
  std::string client;
  std::shared_ptr<SnapshotPipe> pipe;
  std::function<void()> on_message;
};

/// Returns the size of the file.
raftkit::Result<std::uint64_t> export_into_pipe(const SnapshotJob& job) try {
  const auto view = job.context.state_machine.view();
  const bool has_leader = job.context.replica.status().leader.has_value();
  job.context.log->log(
      has_leader ? raftkit::LogLevel::info : raftkit::LogLevel::warn,
      "backup_started",
      has_leader ? "sending a backup to a client"
                 : "sending a backup to a client; this member has no leader, so the backup may "
                   "lack the cluster's latest writes",
      {{"address", job.client}, {"revision", std::to_string(view->revision())}});
  const backup::ExportOptions options = {.scratch_directory = job.scratch.directory,
                                         .disk = job.scratch.disk,
                                         .log = job.context.log,
                                         .is_cancelled = [&] { return job.pipe->is_closed(); }};
  std::uint64_t bytes = 0;
  etcdserverpb::SnapshotResponse response;  // As in etcd, it has no header.
  response.set_version(storage_version_of(job.context.version));
  const auto exported = backup::export_etcd_file(
      view, options, [&](std::string_view piece, std::uint64_t remaining) -> raftkit::Result<void> {
        response.set_remaining_bytes(remaining);
        response.mutable_blob()->assign(piece);
        if (!job.pipe->push(response.SerializeAsString())) return raftkit::Errc::stopped;
        bytes += piece.size();
        job.on_message();
        return {};
      });
  if (!exported) return exported.error();
  return bytes;
} catch (const std::bad_alloc&) {
  return raftkit::Error(raftkit::Errc::overloaded, "the member is out of memory");
}

Status status_of_failed_export(const raftkit::Error& error) {
  const std::string text = "kvstore: cannot make the snapshot: " + error.message();
  if (error == raftkit::Errc::corrupt_data) return {StatusCode::data_loss, text};
  if (error == raftkit::Errc::out_of_space || error == raftkit::Errc::overloaded)
    return {StatusCode::resource_exhausted, text};
  return {StatusCode::internal, text};
}

Status run_snapshot_job(const SnapshotJob& job) {
  using raftkit::LogLevel;
  const auto began = std::chrono::steady_clock::now();
  const auto bytes = export_into_pipe(job);
  if (bytes) {
    const auto took =
        std::chrono::ceil<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
    job.context.log->log(LogLevel::info,
                         "backup_finished",
                         "exported a backup for a client",
                         {{"address", job.client},
                          {"bytes", std::to_string(*bytes)},
                          {"took_ms", std::to_string(took.count())}});
    return {};
  }
  if (bytes.error() == raftkit::Errc::stopped) {
    job.context.log->log(LogLevel::warn,
                         "backup_cancelled",
                         "a backup was cancelled before its end",
                         {{"address", job.client}, {"reason", job.pipe->reason()}});
  } else {
    job.context.log->log(LogLevel::error,
                         "backup_failed",
                         "cannot export a backup",
                         {{"address", job.client}, {"error", bytes.error().message()}});
  }
  return status_of_failed_export(bytes.error());
}

}  // namespace

class SnapshotService::Handler final : public StreamHandler {
 public:
  Handler(SnapshotService& service, Call& call)
      : service_(service), transfer_(std::make_shared<SnapshotTransfer>(call)) {}

  void receive(std::string_view message) override {
    if (std::exchange(has_request_, true)) return refuse_message_count();
    if (!etcdserverpb::SnapshotRequest().ParseFromArray(message.data(),
                                                        static_cast<int>(message.size())))
      return transfer_->end({StatusCode::internal, "grpc: error unmarshalling request"});
    service_.start(transfer_);
  }
  void receive_end() override {
    if (!has_request_) refuse_message_count();
  }
  void on_writable() override { transfer_->send_more(); }
  void on_policy_change() override {
    const ServiceContext& context = service_.context_;
    const Call& call = transfer_->call();
    if (!has_request_ || transfer_->pipe()->is_closed()) return;
    const Status status = report(context, call, judge_locally(context, call, needs_root));
    if (!status.is_ok()) transfer_->end(status);
  }

 private:
  void refuse_message_count() {
    transfer_->end({StatusCode::internal, "grpc: this method takes exactly one message"});
  }

  SnapshotService& service_;
  const std::shared_ptr<SnapshotTransfer> transfer_;
  bool has_request_ = false;
};

SnapshotService::SnapshotService(const ServiceContext& context, SnapshotScratch scratch)
    : context_(context), scratch_(std::move(scratch)) {
  if (const auto removed = scratch_.disk->remove_tree(scratch_.directory); !removed) {
    context_.log->log(raftkit::LogLevel::warn,
                      "backup_scratch_left",
                      "cannot remove the temporary files of an interrupted backup",
                      {{"error", removed.error().message()}});
  }
}

SnapshotService::~SnapshotService() {
  for (const auto& each : transfers_) {
    if (const auto transfer = each.lock()) transfer->pipe()->close("the server has stopped");
  }
  threads_.join();
}

void SnapshotService::add_to(Methods& methods) {
  methods.add("/etcdserverpb.Maintenance/Snapshot",
              Rule::root,
              {.open = [this](Call& call) { return std::make_unique<Handler>(*this, call); },
               .prefers_quorum = true});
}

void SnapshotService::start(const std::shared_ptr<SnapshotTransfer>& transfer) {
  if (is_named_corrupt(context_)) return transfer->end(to_status(RequestError::corrupt));
  if (running_ >= kMaxExports) {
    return transfer->end({StatusCode::resource_exhausted,
                          "kvstore: this member is sending " + std::to_string(kMaxExports) +
                              " snapshots already; try again later, or ask another member"});
  }
  ++running_;
  transfers_.push_back(transfer);
  // Only the call's thread may touch the transfer, so the export holds it weakly.
  const auto on_call_thread = [weak = std::weak_ptr(transfer),
                               executor = transfer->call().executor()](auto action) {
    boost::asio::post(executor, [weak, action] {
      if (const auto open = weak.lock()) action(*open);
    });
  };
  SnapshotJob job = {
      context_,
      {scratch_.directory + "/" + std::to_string(++started_), scratch_.disk},
      transfer->call().client_info().address,
      transfer->pipe(),
      [on_call_thread] { on_call_thread([](SnapshotTransfer& open) { open.send_more(); }); }};
  boost::asio::post(threads_, [this, job = std::move(job), on_call_thread] {
    const Status outcome = run_snapshot_job(job);
    --running_;
    on_call_thread([outcome](SnapshotTransfer& open) { open.on_exported(outcome); });
  });
}

void SnapshotService::tick(SnapshotTransfer::Clock::time_point now) {
  std::erase_if(transfers_, [](const auto& transfer) { return transfer.expired(); });
  if (transfers_.empty()) return;
  if (is_named_corrupt(context_)) return end_all(to_status(RequestError::corrupt));
  for (const auto& each : transfers_) {
    if (const auto transfer = each.lock()) transfer->tick(now);
  }
}

void SnapshotService::stop() {
  end_all(to_status(raftkit::Errc::stopped));
}

void SnapshotService::end_all(const Status& status) {
  for (const auto& each : std::exchange(transfers_, {})) {
    if (const auto transfer = each.lock()) transfer->end(status);
  }
}

}  // namespace kvstore
