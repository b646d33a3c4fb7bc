// booking-client URLS REQUEST...: calls the booking service, and prints a line for each request.
//
//   "hold SEAT CUSTOMER"   holds the seat for two seconds
//   "buy SEAT CUSTOMER"    buys a seat that the customer holds
//   "look SEAT"            shows who has the seat
//   "wait SEAT"            does the same, once a hold has ended
//
// For https, set BOOKING_CACERT, BOOKING_CERT and BOOKING_KEY to the files.
#include <cstdlib>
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

std::string variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets one
  return value == nullptr ? "" : value;
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end the program
int main(int argc, char** argv) {
  const std::vector<std::string> words(argv + 1, argv + argc);
  raftkit::ClientOptions options;
  options.tls.trusted_ca_file = variable("BOOKING_CACERT");
  options.tls.cert_file = variable("BOOKING_CERT");
  options.tls.key_file = variable("BOOKING_KEY");
  const auto client = raftkit::connect<Booking>(words.empty() ? "" : words.front(), options);
  if (!client) {
    std::cerr << "booking-client: " << client.error().message() << '\n';
    return 1;
  }
  for (const std::string& request : std::span(words).subspan(1)) {
    const std::string answer = carry_out(*client, request);
    std::cout << answer << std::endl;
    if (answer.starts_with("error: ")) return 1;
  }
}
