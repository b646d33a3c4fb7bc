#include "metrics/slow_operation_log.hpp"

#include <string>
#include <utility>

#include "raftkit/detail/slowness_log.hpp"

namespace kvstore {

using raftkit::SlownessLog;
using std::chrono::nanoseconds;

namespace {

/// Batches are applied by one thread.
class SlowBatches final : public raftkit::MetricsSink {
 public:
  SlowBatches(std::shared_ptr<raftkit::MetricsSink> inner,
              raftkit::Metrics& metrics,
              nanoseconds limit,
              std::shared_ptr<raftkit::LogSink> log)
      : inner_(std::move(inner)),
        log_(std::move(log), limit),
        limit_(limit),
        slow_(metrics.counter(
            {"etcd_server_slow_apply_total",
             "The number of batches that took longer than --warning-apply-duration."})),
        applies_(metrics.histogram({"etcd_server_apply_duration_seconds",
                                    "The time to apply a batch of commands.",
                                    {{"version", "v3"}, {"op", "Batch"}, {"success", "true"}}},
                                   raftkit::doubling(.0001, 20))),
        writes_(metrics.histogram({"etcd_disk_wal_write_duration_seconds",
                                   "The time of a write to the Raft log, including its fsync."},
                                  raftkit::doubling(.001, 14))) {}

  void add(raftkit::CounterMetric counter, std::uint64_t amount) override {
    inner_->add(counter, amount);
  }
  void set(raftkit::GaugeMetric gauge, std::uint64_t value) override { inner_->set(gauge, value); }
  void observe(raftkit::HistogramMetric histogram, double seconds) override {
    inner_->observe(histogram, seconds);
    if (histogram == raftkit::HistogramMetric::log_write) writes_.Observe(seconds);
    if (histogram != raftkit::HistogramMetric::apply) return;
    const std::chrono::duration<double> took(seconds);
    applies_.Observe(seconds);
    if (limit_.count() <= 0) return;
    if (took > limit_) slow_.Increment();
    log_.report("slow_apply",
                "applying a batch of commands",
                std::chrono::duration_cast<nanoseconds>(took));
  }
  std::unique_ptr<raftkit::PeerMetricsSink> open_peer(raftkit::NodeId self,
                                                      raftkit::NodeId peer) override {
    return inner_->open_peer(self, peer);
  }
  void set_host_gauge(raftkit::HostGaugeMetric gauge, std::uint64_t value) override {
    inner_->set_host_gauge(gauge, value);
  }

 private:
  const std::shared_ptr<raftkit::MetricsSink> inner_;
  SlownessLog log_;
  const nanoseconds limit_;
  prometheus::Counter& slow_;
  prometheus::Histogram& applies_;
  prometheus::Histogram& writes_;
};

class SlowCalls final : public CallObserver {
 public:
  SlowCalls(std::string path, std::shared_ptr<CallObserver> inner, std::shared_ptr<SlownessLog> log)
      : path_(std::move(path)), inner_(std::move(inner)), log_(std::move(log)) {}

  void on_start() override {
    if (inner_) inner_->on_start();
  }
  void on_received(std::size_t bytes) override {
    if (inner_) inner_->on_received(bytes);
  }
  void on_sent(std::size_t bytes) override {
    if (inner_) inner_->on_sent(bytes);
  }
  void on_end(StatusCode code, nanoseconds took) override {
    if (inner_) inner_->on_end(code, took);
    log_->report("slow_request", path_, took);
  }

 private:
  const std::string path_;
  const std::shared_ptr<CallObserver> inner_;
  const std::shared_ptr<SlownessLog> log_;  // of all methods
};

}  // namespace

std::shared_ptr<raftkit::MetricsSink> log_slow_batches(std::shared_ptr<raftkit::MetricsSink> inner,
                                                       raftkit::Metrics& metrics,
                                                       nanoseconds limit,
                                                       std::shared_ptr<raftkit::LogSink> log) {
  return std::make_shared<SlowBatches>(std::move(inner), metrics, limit, std::move(log));
}

void log_slow_calls(Methods& methods,
                    nanoseconds limit,
                    const std::shared_ptr<raftkit::LogSink>& log) {
  if (limit.count() <= 0) return;
  const auto shared = std::make_shared<SlownessLog>(log, limit);
  methods.for_each([&](const std::string& path, Method& method) {
    if (method.answer && !method.waits)
      method.observer = std::make_shared<SlowCalls>(path, method.observer, shared);
  });
}

}  // namespace kvstore
