// Test helpers that write and parse a configuration file.
#pragma once

#include <filesystem>
#include <fstream>
#include <string>
#include <unistd.h>
#include <variant>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/config_parse.hpp"

#include "unit/config/server_options.hpp"

namespace raftkit::config::test {

// A file that goes when the test ends.
class TemporaryFile {
 public:
  explicit TemporaryFile(const std::string& content)
      : path_(std::filesystem::temp_directory_path() /
              ("raftkit-config-" + std::to_string(getpid()) + ".yml")) {
    std::ofstream(path_) << content;
  }
  TemporaryFile(const TemporaryFile&) = delete;
  TemporaryFile& operator=(const TemporaryFile&) = delete;
  TemporaryFile(TemporaryFile&&) = delete;
  TemporaryFile& operator=(TemporaryFile&&) = delete;
  ~TemporaryFile() { std::filesystem::remove(path_); }

  [[nodiscard]] std::string path() const { return path_; }

 private:
  std::filesystem::path path_;
};

inline Run run(const ServerOptions& server, const std::string& content) {
  const TemporaryFile file(content);
  auto outcome = parse(server.table, std::vector{"--config-file=" + file.path()}, {});
  if (const auto* stop = std::get_if<Stop>(&outcome)) FAIL("stopped: " << stop->standard_error);
  return std::get<Run>(std::move(outcome));
}

// What is said about the content, without the path of the file.
inline std::string refusal_of(const std::string& content) {
  const ServerOptions server;
  const TemporaryFile file(content);
  const auto outcome = parse(server.table, std::vector{"--config-file=" + file.path()}, {});
  REQUIRE(std::holds_alternative<Stop>(outcome));
  const Stop& stop = std::get<Stop>(outcome);
  CHECK(stop.exit_status == 1);
  CHECK(stop.standard_output.empty());
  const std::string begin = "cannot use the configuration file \"" + file.path() + "\": ";
  REQUIRE(stop.reason.starts_with(begin));
  return stop.reason.substr(begin.size());
}

}  // namespace raftkit::config::test
