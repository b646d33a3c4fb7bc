#include "process/protobuf_log.hpp"

#include <string>
#include <string_view>
#include <utility>

// Since release 22, protobuf logs through Abseil.
#if __has_include(<google/protobuf/stubs/logging.h>)
#include <google/protobuf/stubs/logging.h>
#else
#include <absl/log/globals.h>
#include <absl/log/initialize.h>
#include <absl/log/log_sink.h>
#include <absl/log/log_sink_registry.h>
#endif

namespace kvstore {

namespace {

void log_for_protobuf(raftkit::LogSink& log, bool is_fatal, std::string_view message) {
  log.log(is_fatal ? raftkit::LogLevel::error : raftkit::LogLevel::debug,
          "protobuf",
          "the protobuf library reports a problem",
          {{"error", std::string(message)}});
}

}  // namespace

#if __has_include(<google/protobuf/stubs/logging.h>)

class ProtobufLog::Hook {
 public:
  void install(std::shared_ptr<raftkit::LogSink> log) {
    sink() = std::move(log);
    previous_ = google::protobuf::SetLogHandler(handle);
  }
  void remove() {
    google::protobuf::SetLogHandler(previous_);
    sink().reset();
  }

 private:
  /// Protobuf's handler is a plain function without a context. Written only while no other thread
  /// uses protobuf.
  static std::shared_ptr<raftkit::LogSink>& sink() {
    static std::shared_ptr<raftkit::LogSink> log;
    return log;
  }
  static void handle(google::protobuf::LogLevel level,
                     const char* /*file*/,
                     int /*line*/,
                     const std::string& message) {
    log_for_protobuf(*sink(), level == google::protobuf::LOGLEVEL_FATAL, message);
  }

  google::protobuf::LogHandler* previous_ = nullptr;
};

#else

class ProtobufLog::Hook final : public absl::LogSink {
 public:
  void install(std::shared_ptr<raftkit::LogSink> log) {
    // Until then Abseil writes everything to standard error. It refuses a second call.
    [[maybe_unused]] static const bool is_initialized = (absl::InitializeLog(), true);
    log_ = std::move(log);
    previous_ = absl::StderrThreshold();
    absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
    absl::AddLogSink(this);
  }
  void remove() {
    absl::RemoveLogSink(this);
    absl::SetStderrThreshold(previous_);
  }

 private:
  void Send(const absl::LogEntry& entry) override {
    log_for_protobuf(
        *log_, entry.log_severity() == absl::LogSeverity::kFatal, entry.text_message());
  }

  std::shared_ptr<raftkit::LogSink> log_;
  absl::LogSeverityAtLeast previous_ = absl::LogSeverityAtLeast::kError;
};

#endif

ProtobufLog::ProtobufLog(std::shared_ptr<raftkit::LogSink> log) : hook_(std::make_unique<Hook>()) {
  hook_->install(std::move(log));
}

ProtobufLog::~ProtobufLog() {
  hook_->remove();
}

}  // namespace kvstore
