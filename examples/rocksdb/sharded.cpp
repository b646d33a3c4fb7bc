// One host of a word count in 16 groups, which raftkit places, routes to and heals. demo.py runs a
// cluster of them. Each line of the input gets one line of output:
//
//   WORD                counts the word
//   ?WORD               reads its count
//   /status             shows the replicas of each host, and what the cluster waits for
//   /retire NAME        moves all replicas away from a host
//   /backup DIRECTORY   saves all groups, for --initial-backup
#include <iostream>

#include "raftkit/service.hpp"

#include "word_counts.hpp"

namespace {

using Answer = raftkit::Result<std::string>;

constexpr std::uint64_t kGroups = 16;

Answer count(const raftkit::Service& host, std::string_view word) {
  const auto counted = host.replica(*host.group_of(word)).propose(raftkit::Bytes::copy_of(word));
  if (!counted) return counted.error();
  return std::string(counted->result.view());
}

Answer look_up(const raftkit::Service& host, std::string_view word) {
  const auto found = host.replica(*host.group_of(word)).query(raftkit::Bytes::copy_of(word));
  if (!found) return found.error();
  return std::string(found->view());
}

std::string describe(const raftkit::ClusterStatus& cluster) {
  std::string text;
  for (const auto& each : cluster.hosts)
    text += each.member.name + "=" + std::to_string(each.replicas) + " ";
  text += "moving=" + std::to_string(cluster.moves.size());
  for (const std::string& reason : cluster.waiting)
    text += "; " + reason;
  return text;
}

Answer confirm(const raftkit::Result<void>& done) {
  return done ? Answer(std::string("done")) : done.error();
}

Answer retire(raftkit::Service& host, const std::string& name) {
  const raftkit::ClusterStatus cluster = host.cluster_status().value();
  for (const auto& each : cluster.hosts) {
    if (each.member.name == name) return confirm(host.retire(each.member.id));
  }
  return raftkit::Error(raftkit::Errc::peer_not_found, "the cluster has no host " + name);
}

Answer answer(raftkit::Service& host, const std::string& line) {
  const std::string argument = line.substr(line.find(' ') + 1);
  if (line == "/status") return describe(host.cluster_status().value());
  if (line.starts_with("/retire ")) return retire(host, argument);
  if (line.starts_with("/backup ")) return confirm(host.backup_cluster(argument));
  if (line.starts_with('/'))
    return raftkit::Error(raftkit::Errc::invalid_argument,
                          "use /status, /retire NAME or /backup DIRECTORY");
  return line.starts_with('?') ? look_up(host, line.substr(1)) : count(host, line);
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = kGroups, .replicas = 3};
  options.control.notifies_systemd = true;
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  options.state_machine = [](raftkit::GroupId, const auto& home) {
    return std::make_unique<WordCounts>(home);
  };

  auto host = raftkit::Service::start(options);
  if (!host) return raftkit::report(*options.log_sink, host.error());
  return host->run_with_input([&](std::istream& input) {
    for (std::string line; std::getline(input >> std::ws, line);) {
      line.erase(line.find_last_not_of(" \t\r") + 1);
      const Answer said = answer(*host, line);
      std::cout << (said ? *said : "error: " + said.error().message()) << std::endl;
    }
  });
}
