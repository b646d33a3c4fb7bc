#include "base/default_metrics.hpp"

#include "raftkit/prometheus.hpp"

void raftkit_make_default_metrics(std::shared_ptr<raftkit::MetricsSink>& sink) {
  struct Owner {
    raftkit::Metrics registry;
    std::shared_ptr<raftkit::MetricsSink> sink = registry.make_sink("raftkit");
  };
  const auto owner = std::make_shared<Owner>();
  sink = {owner, owner->sink.get()};
}
