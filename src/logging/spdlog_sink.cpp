#include <atomic>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>

#include "raftkit/logging.hpp"

#include "logging/file_writer.hpp"
#include "logging/format.hpp"
#include "logging/output.hpp"
#include "logging/settings.hpp"

namespace raftkit::logging {

namespace {

using SpdlogLevel = spdlog::level::level_enum;

SpdlogLevel spdlog_level(LogLevel level) {
  switch (level) {
    case LogLevel::debug:
      return spdlog::level::debug;
    case LogLevel::info:
      return spdlog::level::info;
    case LogLevel::warn:
      return spdlog::level::warn;
    case LogLevel::error:
      break;
  }
  return spdlog::level::err;
}

SpdlogLevel spdlog_level(Threshold threshold) {
  switch (threshold) {
    case Threshold::debug:
      return spdlog::level::debug;
    case Threshold::info:
      return spdlog::level::info;
    case Threshold::warn:
      return spdlog::level::warn;
    case Threshold::error:
      return spdlog::level::err;
    case Threshold::panic:
    case Threshold::fatal:
      break;
  }
  return spdlog::level::critical;
}

std::string_view level_name(Format format, SpdlogLevel level) {
  const bool is_zap = format == Format::zap;
  if (level == spdlog::level::debug) return is_zap ? "debug" : "D";
  if (level == spdlog::level::info) return is_zap ? "info" : "I";
  if (level == spdlog::level::warn) return is_zap ? "warn" : "W";
  return is_zap ? "error" : "E";
}

// The journal takes this prefix of sd-daemon(3) off the line.
std::string_view priority_of(SpdlogLevel level) {
  if (level == spdlog::level::debug) return "<7>";
  if (level == spdlog::level::info) return "<6>";
  return level == spdlog::level::warn ? "<4>" : "<3>";
}

// etcd's name of a level, as "%*" in a pattern.
class LevelFlag final : public spdlog::custom_flag_formatter {
 public:
  explicit LevelFlag(Format format) : format_(format) {}

  void format(const spdlog::details::log_msg& message,
              const std::tm& /*time*/,
              spdlog::memory_buf_t& line) override {
    const std::string_view name = level_name(format_, message.level);
    line.append(name.data(), name.data() + name.size());
  }
  [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<LevelFlag>(format_);
  }

 private:
  Format format_;
};

std::unique_ptr<spdlog::formatter> make_formatter(Format format) {
  const bool is_zap = format == Format::zap;
  auto formatter = std::make_unique<spdlog::pattern_formatter>(
      is_zap ? spdlog::pattern_time_type::utc : spdlog::pattern_time_type::local);
  formatter->add_flag<LevelFlag>('*', format);
  formatter->set_pattern(is_zap ? R"({"level":"%*","ts":"%Y-%m-%dT%H:%M:%S.%eZ",%v})"
                                : "%Y-%m-%d %H:%M:%S.%f %* | %v");
  return formatter;
}

// Thread-safe: the base takes turns.
class OutputSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit OutputSink(Output output) : output_(std::move(output)) {
    if (output_.is_file()) writer_.emplace([this](std::string_view lines) { write(lines); });
  }

  [[nodiscard]] const std::string& name() const { return output_.name(); }
  /// Lines that were lost, as soon as others are written again; counts each once.
  [[nodiscard]] std::size_t take_gap() { return gap_.exchange(0); }

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    if (is_journal_) line.append(priority_of(message.level));
    formatter_->format(message, line);
    if (!writer_) return write({line.data(), line.size()});
    if (writer_->add({line.data(), line.size()})) {
      gap_ += std::exchange(dropped_, 0);
    } else {
      ++dropped_;
    }
  }
  void flush_() override {}

 private:
  void write(std::string_view lines) {
    const std::size_t lost_before = output_.lost();
    output_.write(lines);
    if (output_.lost() == 0) gap_ += lost_before;
    if (lost_before == 0 && output_.lost() > 0) complain();
  }

  void complain() const {
    if (name() == "stderr") return;
    auto standard_error = Output::open("stderr");
    if (standard_error)
      standard_error->write("cannot log to " + name() + ": " + output_.reason() + "\n");
  }

  Output output_;
  const bool is_journal_ = output_.is_journal();
  std::atomic<std::size_t> gap_ = 0;
  std::size_t dropped_ = 0;           // because the writer was too far behind
  std::optional<FileWriter> writer_;  // last: its thread uses the others
};

using OutputSinks = std::vector<std::shared_ptr<OutputSink>>;

// Thread-safe.
class SpdlogSink final : public LogSink {
 public:
  SpdlogSink(const Settings& settings, OutputSinks outputs)
      : format_(settings.format),
        outputs_(std::move(outputs)),
        logger_("log", outputs_.begin(), outputs_.end()) {
    logger_.set_formatter(make_formatter(settings.format));
    logger_.set_level(spdlog_level(settings.threshold));
  }

  [[nodiscard]] bool enabled(LogLevel level) const override {
    return logger_.should_log(spdlog_level(level));
  }

  void write(const LogRecord& record) override {
    if (!enabled(record.level)) return;
    write_line(record);
    for (const auto& output : outputs_) {
      const std::size_t gap = output->take_gap();
      if (gap == 0) continue;
      const std::vector<LogField> fields = {{"output", output->name()},
                                            {"lines", std::to_string(gap)}};
      write_line({LogLevel::warn,
                  "log_lines_lost",
                  "some log lines could not be written to a log output",
                  fields});
    }
  }

 private:
  void write_line(const LogRecord& record) {
    const std::string text = format_ == Format::zap ? zap_members(record) : capnslog_text(record);
    logger_.log(spdlog_level(record.level), spdlog::string_view_t(text));
  }

  Format format_;
  OutputSinks outputs_;
  spdlog::logger logger_;
};

}  // namespace

Result<std::shared_ptr<LogSink>> make_log_sink(const LoggingOptions& options) {
  const auto settings = read_settings(options);
  if (!settings) return settings.error();
  OutputSinks outputs;
  for (const std::string& name : settings->outputs) {
    auto output = Output::open(name);
    if (!output)
      return Error(Errc::io_error, "--log-outputs=" + name + ": " + output.error().message());
    outputs.push_back(std::make_shared<OutputSink>(*std::move(output)));
  }
  return std::make_shared<SpdlogSink>(*settings, std::move(outputs));
}

}  // namespace raftkit::logging
