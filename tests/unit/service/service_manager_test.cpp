// The notifications that a member sends to systemd, received by a datagram socket of the test.
#include "assembly/service_manager.hpp"

#include <array>
#include <cstddef>
#include <string>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <catch2/catch.hpp>

#include "support/log_lines.hpp"
#include "support/temporary_directory.hpp"

namespace raftkit::assembly::service_manager_test {

using raftkit::test::TemporaryDirectory;

constexpr std::size_t kAddressBytes = sizeof(sockaddr_un::sun_path);

/// A bound datagram socket in the place of systemd's.
class Receiver {
 public:
  explicit Receiver(const std::string& address) : socket_(::socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un own{};
    own.sun_family = AF_UNIX;
    address.copy(std::data(own.sun_path), kAddressBytes);
    if (address.starts_with('@')) own.sun_path[0] = '\0';
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + address.size());
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-reinterpret-cast): the socket API requires it
    REQUIRE(::bind(socket_, reinterpret_cast<const sockaddr*>(&own), size) == 0);
  }
  Receiver(const Receiver&) = delete;
  Receiver& operator=(const Receiver&) = delete;
  Receiver(Receiver&&) = delete;
  Receiver& operator=(Receiver&&) = delete;
  ~Receiver() { ::close(socket_); }

  /// The next datagram, or "nothing".
  [[nodiscard]] std::string next() const {
    std::array<char, 64> buffer{};
    const auto count = ::recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    return count < 0 ? "nothing" : std::string(buffer.data(), static_cast<std::size_t>(count));
  }

 private:
  int socket_;
};

/// Notifies, and returns what that logged.
std::string notify(const char* address, std::string_view state = "READY=1") {
  raftkit::test::Lines log;
  notify_service_manager(address, state, log);
  std::string text;
  for (const auto& line : log.all())
    text += line.event + line.tail();
  return text;
}

std::string padded(std::string address, std::size_t size) {
  address.resize(size, 'x');
  return address;
}

TEST_CASE("Each state reaches a path or an abstract socket as one datagram", "[systemd]") {
  const TemporaryDirectory directory;
  const std::string address = GENERATE("", "@") + directory.path() + "/notify";
  const Receiver receiver(address);

  CHECK(notify(address.c_str(), "READY=1").empty());
  CHECK(notify(address.c_str(), "STOPPING=1").empty());

  CHECK(receiver.next() == "READY=1");
  CHECK(receiver.next() == "STOPPING=1");
}

TEST_CASE("The longest address works, and a longer one is not cut to fit", "[systemd]") {
  const TemporaryDirectory directory;
  const bool is_abstract = GENERATE(false, true);
  const std::string longest = is_abstract ? padded("@" + directory.path(), kAddressBytes)
                                          : padded(directory.path() + "/", kAddressBytes - 1);
  const Receiver receiver(longest);

  CHECK(notify((longest + "x").c_str())
            .ends_with("can have at most " + std::to_string(longest.size()) + " bytes"));
  CHECK(receiver.next() == "nothing");

  CHECK(notify(longest.c_str()).empty());
  CHECK(receiver.next() == "READY=1");
}

TEST_CASE("Without a service manager nothing is logged", "[systemd]") {
  CHECK(notify(nullptr).empty());
  CHECK(notify("").empty());
}

TEST_CASE("A notification that fails is logged with its socket and reason", "[systemd]") {
  const TemporaryDirectory directory;
  const std::string missing = directory.path() + "/missing";

  CHECK(notify(missing.c_str()) == "service_manager_not_notified socket=" + missing +
                                       " state=READY=1 error=No such file or directory");
  CHECK(notify("relative").ends_with("error=the address must begin with / or @"));
}

TEST_CASE("Only a start that makes progress extends the unit's timeout", "[systemd]") {
  CHECK(start_report("reading", true, 1 << 20) == "STATUS=reading\nEXTEND_TIMEOUT_USEC=30000000");
  CHECK(start_report("reading", true, 2000) == "STATUS=reading");
  CHECK(start_report("waiting\nREADY=1", false, 1 << 20) == "STATUS=waiting READY=1");
}

}  // namespace raftkit::assembly::service_manager_test
