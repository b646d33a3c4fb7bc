#include "server/protobuf_log.hpp"

#include <string>
#include <utility>

namespace kvstore {

namespace {

/// Protobuf's handler is a plain function without a context. Written only while no other thread
/// uses protobuf.
std::shared_ptr<raftkit::LogSink>& protobuf_sink() {
  static std::shared_ptr<raftkit::LogSink> sink;
  return sink;
}

void log_for_protobuf(google::protobuf::LogLevel level,
                      const char* /*file*/,
                      int /*line*/,
                      const std::string& message) {
  const bool is_fatal = level == google::protobuf::LOGLEVEL_FATAL;
  protobuf_sink()->log(is_fatal ? raftkit::LogLevel::error : raftkit::LogLevel::debug,
                       "protobuf",
                       "the protobuf library reports a problem",
                       {{"error", message}});
}

}  // namespace

ProtobufLog::ProtobufLog(std::shared_ptr<raftkit::LogSink> log) {
  protobuf_sink() = std::move(log);
  previous_ = google::protobuf::SetLogHandler(log_for_protobuf);
}

ProtobufLog::~ProtobufLog() {
  google::protobuf::SetLogHandler(previous_);
  protobuf_sink().reset();
}

}  // namespace kvstore
