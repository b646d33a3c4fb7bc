// placed_host GROUPS [OPTION...]: a host whose groups have no state, so that there can be many.
#include "raftkit/service.hpp"

namespace {

struct Stateless final : raftkit::StateMachine {
  void apply(std::span<const raftkit::Command> /*commands*/,
             raftkit::EntryId /*last*/,
             std::span<raftkit::Bytes> /*results*/) override {}
};

}  // namespace

int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = std::stoull(*std::next(argv))};
  if (const auto status = raftkit::start_program(options, argc - 1, std::next(argv)))
    return *status;
  options.state_machine = [](raftkit::GroupId, const auto&) {
    return std::make_unique<Stateless>();
  };
  auto host = raftkit::Service::start(options);
  return host ? host->run_until_signal() : raftkit::report(*options.log_sink, host.error());
}
