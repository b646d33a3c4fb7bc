// Hosts in virtual time that carry out the commands of raftkit-ctl.
#pragma once

#include <map>

#include "base/records.hpp"
#include "control/operation.hpp"
#include "support/virtual_cluster.hpp"

namespace raftkit::test::operations {

using Catch::Contains;
using Kind = control::Reply::Kind;

/// Three placed hosts with two groups.
class Operated : public VirtualCluster {
 public:
  Operated() : VirtualCluster(3, 2) {
    found();
    for (std::size_t each = 0; each < 3; ++each)
      serve((*this)[each]);
  }
  Operated(const Operated&) = delete;
  Operated(Operated&&) = delete;
  Operated& operator=(const Operated&) = delete;
  Operated& operator=(Operated&&) = delete;
  ~Operated() = default;

  /// Lets a host that has started answer the surveys of the others.
  void serve(VirtualHost& host) {
    const control::Target& target =
        targets_[host.id()] = {.engine = &host.manager().engine(),
                               .self = host.self(),
                               .data_directory = {},
                               .options = {},
                               .events = std::make_shared<control::RecentEvents>(host.log),
                               .vitals = std::make_shared<control::Vitals>(
                                   config::MemberOptions(), control::Vitals::Sources()),
                               .host = &host.manager(),
                               .cluster = &host.placement(),
                               .readiness = std::make_shared<control::Readiness>(false)};
    target.engine->host_requests().serve(runtime::Topic::report,
                                         [target](NodeId, const Bytes&, auto reply) {
                                           reply(base::encode_record(target.make_report()));
                                         });
  }

  control::Reply run(std::size_t number, const control::Request& request) {
    const control::Target& target = targets_.at((*this)[number].id());
    const std::stop_source stop;
    control::Reply reply;
    run_outside([&] {
      reply = control::Operation(
                  target, request, stop.get_token(), {[](const std::string&) {}, nullptr})
                  .run();
    });
    return reply;
  }
  /// Returns the text of a command that must succeed.
  std::string must_run(std::size_t number,
                       const std::vector<std::string>& words,
                       std::optional<GroupId> group = {}) {
    const control::Reply reply =
        run(number, {.words = words, .group = group, .is_confirmed = true});
    INFO(reply.text);
    CHECK(reply.kind == Kind::done);
    return reply.text;
  }
  std::string refusal(std::size_t number,
                      const std::vector<std::string>& words,
                      std::optional<GroupId> group = {}) {
    const control::Reply reply =
        run(number, {.words = words, .group = group, .is_confirmed = true});
    INFO(reply.text);
    CHECK((reply.kind == Kind::failed || reply.kind == Kind::unwell));
    return reply.text;
  }
  [[nodiscard]] control::HostReport report_of(std::size_t number) {
    return targets_.at((*this)[number].id()).make_report();
  }
  [[nodiscard]] bool is_ready(std::size_t number) {
    const control::HostReport own = report_of(number);
    return !own.start && still_serves(own);
  }

 private:
  std::map<NodeId, control::Target> targets_;
};

}  // namespace raftkit::test::operations
