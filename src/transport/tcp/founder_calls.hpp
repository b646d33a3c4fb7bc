// The calls that tell a removed lone founder, which starts with an empty directory, of its cluster.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "transport/tcp/tcp_context.hpp"

namespace raftkit::transport {

/// It ignores all answers, and logs nothing. Owner: the executor.
class FounderCalls : public std::enable_shared_from_this<FounderCalls> {
 public:
  explicit FounderCalls(TcpContextPtr context)
      : context_(std::move(context)), timer_(context_->executor) {}

  void start();
  void close();

 private:
  void call_all();

  TcpContextPtr context_;
  asio::steady_timer timer_;
  std::vector<std::shared_ptr<HttpCall>> calls_;
};

}  // namespace raftkit::transport
