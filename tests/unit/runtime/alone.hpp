// The options of a member that is a cluster by itself.
#pragma once

#include <string>

#include "raftkit/launch.hpp"

#include "support/reserved_urls.hpp"
#include "support/temporary_directory.hpp"
#include "unit/runtime/cluster.hpp"

namespace raftkit::test {

class Alone {
 public:
  [[nodiscard]] LaunchOptions options() const {
    LaunchOptions options;
    options.member.data_dir = directory_ / "data";
    options.member.listen_peer_urls = config::parse_url_list(url_).value();
    options.member.initial_advertise_peer_urls = config::parse_url_list(url_).value();
    options.member.initial_cluster = "default=" + url_;
    options.member.heartbeat_interval = config::Milliseconds(10);
    options.member.election_timeout = config::Milliseconds(100);
    options.state_machine = [](const StateMachineHome&) -> Result<std::unique_ptr<StateMachine>> {
      return std::make_unique<Machine>();
    };
    return options;
  }

 private:
  TemporaryDirectory directory_;
  ReservedUrls reserved_{1};
  std::string url_ = reserved_.urls().front();
};

}  // namespace raftkit::test
