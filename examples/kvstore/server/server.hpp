// The assembled server.
#pragma once

#include <functional>
#include <memory>

#include "raftkit/launch.hpp"
#include "raftkit/log_sink.hpp"
#include "raftkit/prometheus.hpp"

#include "rpc/replica.hpp"
#include "server/options.hpp"

namespace kvstore {

/// Puts something between the services and consensus; tests use it to build servers that are wrong.
using ReplicaFactory = std::function<std::unique_ptr<Replica>(raftkit::Node&)>;

/// Runs a member until SIGTERM or SIGINT, or until it cannot go on. Returns the exit status; after
/// a signal the process ends by that signal instead, as etcd does, unless it is process 1.
[[nodiscard]] int run_server(const ServerOptions& options,
                             std::shared_ptr<raftkit::LogSink> log,
                             const ReplicaFactory& make_replica);

/// As run_server(), for a member with --witness.
[[nodiscard]] int run_witness(const ServerOptions& options, std::shared_ptr<raftkit::LogSink> log);

/// Returns the settings that data members and witnesses share. `metrics` must outlive the member.
[[nodiscard]] raftkit::LaunchOptions common_launch_options(const ServerOptions& options,
                                                           raftkit::Metrics& metrics,
                                                           std::shared_ptr<raftkit::LogSink> log);
/// Logs why the member's node has stopped, and returns the exit status.
[[nodiscard]] int report_failure(raftkit::LogSink& log, const raftkit::Error& failure);

/// The whole program: parses, prints, runs.
[[nodiscard]] int server_main(int argc, char** argv, const ReplicaFactory& make_replica);

}  // namespace kvstore
