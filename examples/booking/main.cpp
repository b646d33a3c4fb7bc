// One host of the booking service. Each line of the input gets one line of output:
//
//   hold SEAT CUSTOMER   holds the seat for two seconds
//   buy SEAT CUSTOMER    buys a seat that the customer holds
//   look SEAT            shows who has the seat
//   wait SEAT            does the same, once a hold has ended
#include <iostream>
#include <sstream>

#include "booking.hpp"

namespace {

std::string text_of(Refusal refusal) {
  return refusal == Refusal::taken ? "taken" : "not held";
}
std::string text_of(const Hold::Answer& held) {
  return held ? "held" : text_of(held.error());
}
std::string text_of(const Buy::Answer& ticket) {
  return ticket ? "ticket " + std::to_string(*ticket) : text_of(ticket.error());
}
std::string text_of(const Look::Answer& seat) {
  return seat ? seat->customer : "free";
}
template <class Answer>
std::string text_of(const raftkit::Result<Answer>& result) {
  return result ? text_of(*result) : "error: " + result.error().message();
}

std::string carry_out(const raftkit::Client<Booking>& client, const std::string& line) {
  std::string verb;
  std::string seat;
  std::string customer;
  std::istringstream(line) >> verb >> seat >> customer;
  if (verb == "hold" && !customer.empty()) return text_of(client.call(Hold{seat, customer}));
  if (verb == "buy" && !customer.empty()) return text_of(client.call(Buy{seat, customer}));
  if (seat.empty() || (verb != "look" && verb != "wait"))
    return "error: use hold SEAT CUSTOMER, buy SEAT CUSTOMER, look SEAT or wait SEAT";
  auto seen = client.call(Look{seat});
  while (verb == "wait" && seen && *seen && (*seen)->ticket == 0)
    seen = client.watch(Look{seat}, *seen);
  return text_of(seen);
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  raftkit::HostLaunchOptions options;
  options.placement = {.groups = 16, .replicas = 3};
  if (const auto status = raftkit::start_program(options, argc, argv)) return *status;
  auto host = raftkit::Service::start<Booking>(options);
  if (!host) return raftkit::report(*options.log_sink, host.error());

  return host->run_with_input([&](std::istream& input) {
    for (std::string line; std::getline(input >> std::ws, line);)
      std::cout << carry_out(*host, line) << std::endl;
  });
}
