// Names the client and the prefix that keep the readers busy, in the log and in the metrics.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/prometheus.hpp"

#include "rpc/service_context.hpp"

namespace kvstore {

/// Owner: the thread that runs `io`.
class ReadStorms {
 public:
  /// All arguments must outlive this object, and `context` the last use of `metrics`.
  ReadStorms(boost::asio::io_context& io, raftkit::Metrics& metrics, const ServiceContext& context);

 private:
  void tick();
  void report_heaviest();

  raftkit::Metrics& metrics_;
  const ServiceContext& context_;
  boost::asio::steady_timer timer_;
  std::size_t busy_ticks_ = 0;
  std::size_t ticks_until_log_ = 0;
  std::shared_ptr<prometheus::Gauge> heaviest_;
};

}  // namespace kvstore
