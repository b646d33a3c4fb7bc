#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <map>
#include <poll.h>
#include <sstream>
#include <string>
#include <sys/resource.h>
#include <sys/stat.h>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <vector>

#include <catch2/catch.hpp>

#include "raftkit/logging.hpp"

#include "unit/logging/captured_output.hpp"

using raftkit::Errc;
using raftkit::LogLevel;
using raftkit::logging::make_log_sink;
using raftkit::logging::test::in_child;
using raftkit::logging::test::output_of;
using raftkit::logging::test::Pipe;
using raftkit::logging::test::Redirection;
using raftkit::logging::test::TemporaryPath;

namespace {

// Times differ from run to run, their shape must not.
std::string with_zeros(std::string text) {
  for (char& character : text)
    if (character >= '0' && character <= '9') character = '0';
  return text;
}

std::map<std::string, std::ptrdiff_t> count_equal_lines(const std::string& text) {
  std::map<std::string, std::ptrdiff_t> counts;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    ++counts[line];
  return counts;
}

std::ptrdiff_t count_lines(const std::string& text) {
  return std::count(text.begin(), text.end(), '\n');
}

/// On a busy machine, the file's thread may write a line after log() has returned.
bool comes_to_hold(const TemporaryPath& path, const std::string& text) {
  for (int attempt = 0; attempt < 3'000; ++attempt) {
    if (path.content().find(text) != std::string::npos) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return false;
}

}  // namespace

TEST_CASE("A text line has capnslog's shape and goes to standard error", "[logging]") {
  const auto sink = make_log_sink({}).value();

  const std::string line = output_of(STDERR_FILENO, [&] {
    sink->log(LogLevel::warn, "slow_disk", "a write took long", {{"ms", "120"}});
  });

  CHECK(with_zeros(line) == "0000-00-00 00:00:00.000000 W | slow_disk: a write took long ms=000\n");
}

TEST_CASE("A JSON line has zap's keys in zap's order", "[logging]") {
  const auto sink = make_log_sink({"info", {"stdout"}, "zap"}).value();

  const std::string line = output_of(STDOUT_FILENO, [&] {
    sink->log(LogLevel::info, "became_leader", "this node leads", {{"term", "7"}});
  });

  CHECK(with_zeros(line) == R"({"level":"info","ts":"0000-00-00T00:00:00.000Z",)"
                            R"("msg":"this node leads","event":"became_leader","term":"0"})"
                            "\n");
}

TEST_CASE("Every level has etcd's name", "[logging]") {
  const auto text = make_log_sink({"debug", {"stderr"}, "capnslog"}).value();
  const auto json = make_log_sink({"debug", {"stderr"}, "zap"}).value();
  const auto [level, letter, name] =
      GENERATE(table<LogLevel, std::string, std::string>({{LogLevel::debug, " D | ", "debug"},
                                                          {LogLevel::info, " I | ", "info"},
                                                          {LogLevel::warn, " W | ", "warn"},
                                                          {LogLevel::error, " E | ", "error"}}));

  CHECK(output_of(STDERR_FILENO, [&, level = level] { text->log(level, "e", ""); }).find(letter) !=
        std::string::npos);
  CHECK(output_of(STDERR_FILENO, [&, level = level] {
          json->log(level, "e", "");
        }).starts_with("{\"level\":\"" + name + "\""));
}

TEST_CASE("A line below the level is not written", "[logging]") {
  const auto sink = make_log_sink({"warn", {"stderr"}, "capnslog"}).value();

  CHECK(output_of(STDERR_FILENO, [&] { sink->write({LogLevel::info, "e", "", {}}); }).empty());
}

TEST_CASE("A percent sign or a brace in a line means nothing", "[logging]") {
  const auto sink = make_log_sink({}).value();

  CHECK(output_of(STDERR_FILENO, [&] {
          sink->log(LogLevel::info, "e", "100% {} {0} %s");
        }).ends_with("e: 100% {} {0} %s\n"));
}

TEST_CASE("A file is appended to, and no line waits in a buffer", "[logging]") {
  const TemporaryPath path("-file");
  for (const auto* const event : {"first", "second"}) {
    const auto sink = make_log_sink({"info", {path.text(), path.text()}, "zap"}).value();
    sink->log(LogLevel::info, event, "");
    CHECK(comes_to_hold(path, event));
  }

  CHECK(count_lines(path.content()) == 2);
}

TEST_CASE("One line goes to all outputs", "[logging]") {
  const TemporaryPath path("-both");
  const auto sink = make_log_sink({"info", {"stderr", path.text()}, "zap"}).value();

  const std::string line =
      output_of(STDERR_FILENO, [&] { sink->log(LogLevel::info, "e", "twice"); });

  CHECK_FALSE(line.empty());
  REQUIRE(comes_to_hold(path, line));
  CHECK(path.content() == line);
}

TEST_CASE("A file that cannot be opened is refused with flag, path and reason", "[logging]") {
  const auto sink = make_log_sink({"info", {"/dev/null/log"}, "zap"});

  REQUIRE_FALSE(sink);
  CHECK(sink.error() == Errc::io_error);
  CHECK(sink.error().message().starts_with("--log-outputs=/dev/null/log: "));
}

TEST_CASE("A full disk loses lines, is reported and harms nobody", "[logging]") {
  const auto sink = make_log_sink({"info", {"/dev/full", "stdout"}, "zap"}).value();

  std::string report;
  const std::string other = output_of(STDOUT_FILENO, [&] {
    report = output_of(STDERR_FILENO, [&] {
      for (int line = 0; line < 1000; ++line)
        sink->log(LogLevel::error, "e", std::string(100, 'x'));
    });
  });

  CHECK(count_lines(other) == 1000);
  CHECK(report.find("/dev/full") != std::string::npos);
  CHECK(count_lines(report) < 100);
}

TEST_CASE("A reader that went away does not end the process, whatever it does with SIGPIPE",
          "[logging]") {
  auto* const action = GENERATE(SIG_DFL, SIG_IGN);
  const int status = in_child([&] {
    (void)std::signal(SIGPIPE, action);
    const Pipe pipe;
    close(pipe.reader());
    const Redirection redirection(STDERR_FILENO, pipe.writer());
    const auto sink = make_log_sink({}).value();
    for (int line = 0; line < 100; ++line)
      sink->log(LogLevel::error, "e", "no reader is left");
  });
  CHECK(status == 0);
}

TEST_CASE("A reader that does not read does not hold up the process", "[logging]") {
  const Pipe pipe;
  const auto sink = make_log_sink({}).value();
  const Redirection redirection(STDERR_FILENO, pipe.writer());
  const std::string text(1000, 'x');

  for (int line = 0; line < 200; ++line)  // more than a pipe holds
    sink->log(LogLevel::info, "e", text);
  const std::string taken = pipe.read();
  sink->log(LogLevel::info, "e", "read again");

  CHECK(count_lines(taken) > 10);
  const std::string missed = std::to_string(200 - count_lines(taken));
  const std::string after = pipe.read();
  CHECK(after.find("e: read again\n") != std::string::npos);
  CHECK(after.find("log_lines_lost: some log lines could not be written to a log output "
                   "output=stderr lines=" +
                   missed + "\n") != std::string::npos);
}

TEST_CASE("A slow reader loses lines rather than set the pace of the process", "[logging]") {
  const Pipe pipe;
  const Redirection redirection(STDERR_FILENO, pipe.writer());
  const auto sink = make_log_sink({}).value();
  constexpr std::ptrdiff_t lines = 2'000;
  std::atomic<bool> is_done = false;
  std::ptrdiff_t taken = 0;
  std::thread reader([&] {
    for (std::string part(16'384, ' '); !is_done; part.assign(part.size(), ' ')) {
      // It reads only after the pipe has been full for a while, so it is slower than any writer.
      pollfd room = {pipe.writer(), POLLOUT, 0};
      const bool is_full = poll(&room, 1, 0) == 0;
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
      if (!is_full) continue;
      if (read(pipe.reader(), part.data(), part.size()) > 0) taken += count_lines(part);
    }
  });

  for (std::ptrdiff_t line = 0; line < lines; ++line)
    sink->log(LogLevel::info, "e", std::string(1000, 'x'));
  is_done = true;
  reader.join();

  CHECK(taken + count_lines(pipe.read()) < lines);
}

TEST_CASE("A file at the size that the process may write loses lines, not the process",
          "[logging]") {
  const TemporaryPath path("-limited");
  const int status = in_child([&] {
    (void)std::signal(SIGXFSZ, SIG_DFL);
    const rlimit limit{1000, 1000};
    setrlimit(RLIMIT_FSIZE, &limit);
    const auto sink = make_log_sink({"info", {path.text()}, "zap"}).value();
    for (int line = 0; line < 100; ++line)
      sink->log(LogLevel::error, "e", "too much");
  });
  CHECK(status == 0);
  CHECK(path.content().size() == 1000);
}

TEST_CASE(
    "A stream that was closed before the log began gets no lines, nor does a file that has "
    "its number",
    "[logging]") {
  const TemporaryPath path("-in-place-of-a-stream");
  const int status = in_child([&] {
    close(STDERR_FILENO);
    const auto sink = make_log_sink({}).value();
    if (open(path.text().c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600) != STDERR_FILENO) _exit(1);
    sink->log(LogLevel::error, "e", "not for this file");
  });
  CHECK(status == 0);
  CHECK(path.content().empty());
}

TEST_CASE("A named pipe can be logged to before it is read", "[logging]") {
  const TemporaryPath path("-named-pipe");
  REQUIRE(mkfifo(path.text().c_str(), 0600) == 0);

  const auto sink = make_log_sink({"info", {path.text()}, "zap"});

  REQUIRE(sink);
  (*sink)->log(LogLevel::info, "e", "");
}

TEST_CASE("Lines of several threads do not mix", "[logging]") {
  constexpr std::ptrdiff_t lines = 500;
  const std::vector<std::string> texts = {
      std::string(200, 'a'), std::string(200, 'b'), std::string(200, 'c'), std::string(200, 'd')};
  const TemporaryPath path("-threads");
  auto sink = make_log_sink({"info", {path.text()}, "zap"}).value();

  std::map<std::string, std::ptrdiff_t> expected;
  std::vector<std::thread> writers;
  writers.reserve(texts.size());
  for (const std::string& text : texts) {
    expected[R"({"level":"info","ts":"0000-00-00T00:00:00.000Z","msg":")" + text +
             R"(","event":"e"})"] = lines;
    writers.emplace_back([&] {
      for (std::ptrdiff_t line = 0; line < lines; ++line)
        sink->log(LogLevel::info, "e", text);
    });
  }
  for (auto& writer : writers)
    writer.join();
  sink.reset();

  CHECK(count_equal_lines(with_zeros(path.content())) == expected);
}

TEST_CASE("Only lines that go to the journal begin with their priority") {
  const bool is_journal = GENERATE(false, true);

  const std::string lines = output_of(STDERR_FILENO, [&] {
    struct stat own = {};
    fstat(STDERR_FILENO, &own);
    const std::string stream = std::to_string(own.st_dev) + ":" + std::to_string(own.st_ino);
    setenv("JOURNAL_STREAM", (is_journal ? stream : stream + "0").c_str(), 1);
    const auto log = make_log_sink(raftkit::logging::LoggingOptions()).value();
    unsetenv("JOURNAL_STREAM");
    for (const LogLevel level : {LogLevel::info, LogLevel::warn, LogLevel::error})
      log->log(level, "event", "text");
  });

  std::string beginnings;
  std::istringstream stream(lines);
  for (std::string line; std::getline(stream, line);)
    beginnings += line.substr(0, line.find("20"));
  CHECK(beginnings == (is_journal ? "<6><4><3>" : ""));
}
