// A redirection of the protobuf library's messages into the server's log.
#pragma once

#include <memory>

#include "raftkit/log_sink.hpp"

namespace kvstore {

/// Without it protobuf writes raw lines to standard error, for example for each request with
/// invalid UTF-8. Clients can cause these at will and get an error anyway, so they are logged at
/// level debug. Only a fatal message is logged as an error. A process has at most one ProtobufLog
/// at a time, which must outlive all other threads that use protobuf. Immutable.
class ProtobufLog {
 public:
  explicit ProtobufLog(std::shared_ptr<raftkit::LogSink> log);
  ProtobufLog(const ProtobufLog&) = delete;
  ProtobufLog& operator=(const ProtobufLog&) = delete;
  ProtobufLog(ProtobufLog&&) = delete;
  ProtobufLog& operator=(ProtobufLog&&) = delete;
  ~ProtobufLog();  // protobuf writes to standard error again

 private:
  class Hook;
  std::unique_ptr<Hook> hook_;
};

}  // namespace kvstore
