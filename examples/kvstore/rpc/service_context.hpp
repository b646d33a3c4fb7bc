// What all services share.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"

#include "auth/credentials/password.hpp"
#include "auth/credentials/tokens.hpp"
#include "platform/memory_budget.hpp"
#include "proto/rpc.pb.h"
#include "rpc/leader_absence.hpp"
#include "rpc/memory_refusals.hpp"
#include "rpc/quota.hpp"
#include "rpc/readers.hpp"
#include "rpc/refusal_log.hpp"
#include "rpc/replica.hpp"
#include "rpc/scan_history.hpp"
#include "state_machine/kv_state_machine.hpp"

namespace kvstore {

/// Everything must outlive the services. Immutable.
struct ServiceContext {
  Replica& replica;
  KvStateMachine& state_machine;
  /// Where the store is read: the thread that completes a read's round has a cluster to keep alive,
  /// and must not wait for a disk.
  Readers& readers;
  std::string version;  ///< what Status says, e.g. "3.5.24"
  std::size_t max_txn_operations = 128;
  std::size_t max_request_bytes = 1'572'864;  ///< of what goes into the log
  std::chrono::milliseconds election_timeout{1000};
  bool repairs_damage = false;
  bool strict_reconfig_check = true;  ///< members come and go only while enough of them answer
  std::size_t max_learners = 1;
  /// Between notifications of progress to watchers that ask for them.
  std::chrono::nanoseconds watch_progress_interval = std::chrono::minutes(10);
  std::size_t max_watcher_bytes = std::size_t{128} << 20;  ///< watch::DispatcherOptions
  std::shared_ptr<LeaderAbsence> leader_absence = std::make_shared<LeaderAbsence>();
  std::shared_ptr<Quota> quota = std::make_shared<Quota>();
  std::shared_ptr<raftkit::LogSink> log = raftkit::null_log_sink();
  std::shared_ptr<auth::Tokens> tokens = std::make_shared<auth::Tokens>(auth::TokenOptions{});
  int bcrypt_cost = auth::kDefaultBcryptCost;
  std::shared_ptr<RefusalLog> refusals = std::make_shared<RefusalLog>();
  std::vector<std::string> auth_warnings = {};  ///< Logged when authentication is enabled.
  std::shared_ptr<ScanHistory> scans = std::make_shared<ScanHistory>();
  platform::MemoryBudget memory = {};
  std::shared_ptr<MemoryRefusals> memory_refusals = std::make_shared<MemoryRefusals>();

  /// Fills in what only the serving member knows; the revision is the response's own.
  void complete(etcdserverpb::ResponseHeader& header, const raftkit::NodeStatus& status) const {
    header.set_cluster_id(status.cluster.value);
    header.set_member_id(status.id.value);
    header.set_raft_term(status.term.value);
  }
};

}  // namespace kvstore
