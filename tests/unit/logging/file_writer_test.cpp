#include "logging/file_writer.hpp"

#include <future>
#include <string>

#include <catch2/catch.hpp>

TEST_CASE("A log file that hangs holds up no caller, and a bounded number of lines", "[logging]") {
  std::promise<void> disk_is_back;
  const auto disk = disk_is_back.get_future();
  std::string accepted;
  std::string written;
  {
    raftkit::logging::FileWriter writer([&](std::string_view lines) {
      disk.wait();
      written += lines;
    });
    for (int number = 0; number < 10'000; ++number) {
      const std::string line = std::to_string(number) + std::string(1'000, '.') + "\n";
      if (writer.add(line)) accepted += line;
    }
    disk_is_back.set_value();
  }

  CHECK(accepted.size() >> 20 == 4);
  CHECK((written == accepted));
}
