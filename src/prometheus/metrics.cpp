#include <prometheus/text_serializer.h>

#include "raftkit/prometheus.hpp"

namespace raftkit {

std::vector<double> doubling(double first, int count) {
  std::vector<double> bounds;
  for (; count > 0; --count) {
    bounds.push_back(first);
    first *= 2;
  }
  return bounds;
}

prometheus::Counter& Metrics::counter(const MetricName& name) {
  return prometheus::BuildCounter().Name(name.name).Help(name.help).Register(registry_).Add(
      name.labels);
}

prometheus::Gauge& Metrics::gauge(const MetricName& name) {
  return prometheus::BuildGauge().Name(name.name).Help(name.help).Register(registry_).Add(
      name.labels);
}

prometheus::Histogram& Metrics::histogram(const MetricName& name,
                                          const std::vector<double>& bounds) {
  return prometheus::BuildHistogram().Name(name.name).Help(name.help).Register(registry_).Add(
      name.labels, bounds);
}

// A family gives the same series to all who ask with the same labels, such as two nodes of one
// process that have a peer in common. So the holders are counted.
template <class Series, class... Arguments>
std::shared_ptr<Series> Metrics::hold(prometheus::Family<Series>& family,
                                      const Arguments&... arguments) {
  const auto release = [&family, weak = std::weak_ptr(temporaries_)](Series* series) {
    const auto temporaries = weak.lock();
    if (temporaries == nullptr) return;  // the registry is gone, and the series with it
    const std::lock_guard lock(temporaries->mutex);
    if (--temporaries->holders[series] != 0) return;
    temporaries->holders.erase(series);
    family.Remove(series);
  };
  std::unique_lock lock(temporaries_->mutex);
  Series* const series = &family.Add(arguments...);
  ++temporaries_->holders[series];
  lock.unlock();
  return {series, release};
}

std::shared_ptr<prometheus::Counter> Metrics::temporary_counter(const MetricName& name) {
  return hold(prometheus::BuildCounter().Name(name.name).Help(name.help).Register(registry_),
              name.labels);
}

std::shared_ptr<prometheus::Gauge> Metrics::temporary_gauge(const MetricName& name) {
  return hold(prometheus::BuildGauge().Name(name.name).Help(name.help).Register(registry_),
              name.labels);
}

std::shared_ptr<prometheus::Histogram> Metrics::temporary_histogram(
    const MetricName& name, const std::vector<double>& bounds) {
  return hold(prometheus::BuildHistogram().Name(name.name).Help(name.help).Register(registry_),
              name.labels,
              bounds);
}

void Metrics::counter(const MetricName& name, Read total) {
  if (!total) return;
  const std::lock_guard lock(mutex_);
  totals_.emplace_back(&counter(name), std::move(total));
}

void Metrics::gauge(const MetricName& name, Read value) {
  if (!value) return;
  const std::lock_guard lock(mutex_);
  values_.emplace_back(&gauge(name), std::move(value));
}

std::string Metrics::text() {
  const std::lock_guard lock(mutex_);
  for (const auto& [counter, total] : totals_)
    counter->Increment(total() - counter->Value());
  for (const auto& [gauge, value] : values_)
    gauge->Set(value());
  return prometheus::TextSerializer().Serialize(registry_.Collect());
}

}  // namespace raftkit
