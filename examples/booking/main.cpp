// One host of the booking service. It serves clients on --listen-client-urls, and `booking --help`
// lists its other options.
#include "booking.hpp"

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = 16, .replicas = 3};
  options.clients.emplace();
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  auto host = raftkit::Service::start<Booking>(options);
  if (!host) return raftkit::report(*options.log_sink, host.error());
  return host->run_until_signal();
}
