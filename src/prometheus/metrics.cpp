#include <algorithm>
#include <cmath>
#include <prometheus/text_serializer.h>
#include <stdexcept>

#include "raftkit/prometheus.hpp"

namespace raftkit {

namespace {

// prometheus-cpp throws whatever it dislikes, so these give it only what it takes.

std::string valid_name(std::string name, std::string_view punctuation) {
  const auto is_digit = [](char each) { return each >= '0' && each <= '9'; };
  for (char& each : name) {
    const bool is_letter = (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z');
    if (!is_letter && !is_digit(each) && !punctuation.contains(each)) each = '_';
  }
  return name.empty() || is_digit(name.front()) || name.starts_with("__") ? "x" + name : name;
}

std::map<std::string, std::string> labels_of(const MetricName& name,
                                             std::string_view reserved = {}) {
  std::map<std::string, std::string> labels;
  for (const auto& [label, value] : name.labels)
    labels.emplace(valid_name(label == reserved ? label + "_" : label, "_"), value);
  return labels;
}

std::vector<double> ascending(std::vector<double> bounds) {
  std::erase_if(bounds, [](double bound) { return std::isnan(bound); });
  std::ranges::sort(bounds);
  bounds.erase(std::unique(bounds.begin(), bounds.end()), bounds.end());
  return bounds;
}

template <class Builder>
auto& family_of(Builder builder, const MetricName& name, prometheus::Registry& registry) {
  for (std::string valid = valid_name(name.name, "_:");; valid += "_2") {
    try {
      return builder.Name(valid).Help(name.help).Register(registry);
    } catch (const std::invalid_argument&) {
      continue;  // A metric of another type has this name.
    }
  }
}

}  // namespace

prometheus::Counter& Metrics::counter(const MetricName& name) {
  return family_of(prometheus::BuildCounter(), name, registry_).Add(labels_of(name));
}

prometheus::Gauge& Metrics::gauge(const MetricName& name) {
  return family_of(prometheus::BuildGauge(), name, registry_).Add(labels_of(name));
}

prometheus::Histogram& Metrics::histogram(const MetricName& name,
                                          const std::vector<double>& bounds) {
  return family_of(prometheus::BuildHistogram(), name, registry_)
      .Add(labels_of(name, "le"), ascending(bounds));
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
  return hold(family_of(prometheus::BuildCounter(), name, registry_), labels_of(name));
}

std::shared_ptr<prometheus::Gauge> Metrics::temporary_gauge(const MetricName& name) {
  return hold(family_of(prometheus::BuildGauge(), name, registry_), labels_of(name));
}

std::shared_ptr<prometheus::Histogram> Metrics::temporary_histogram(
    const MetricName& name, const std::vector<double>& bounds) {
  return hold(family_of(prometheus::BuildHistogram(), name, registry_),
              labels_of(name, "le"),
              ascending(bounds));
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
