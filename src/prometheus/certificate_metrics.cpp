#include "raftkit/certificate_metrics.hpp"

namespace raftkit {

namespace {

std::string label_of_role(CertificateRole role) {
  switch (role) {
    case CertificateRole::server:
      return "server";
    case CertificateRole::client:
      return "client";
    case CertificateRole::ca:
      return "ca";
  }
  return "unknown";
}

class ExpiryGauges final : public ExpirySink {
 public:
  ExpiryGauges(Metrics& metrics, MetricName name) : metrics_(metrics), name_(std::move(name)) {}

  // The gauge is made only now: a 0 for a certificate that does not exist would raise alerts.
  void set_expiry(CertificateRole role, std::chrono::sys_seconds not_after) override {
    MetricName name = name_;
    name.labels["role"] = label_of_role(role);
    metrics_.gauge(name).Set(static_cast<double>(not_after.time_since_epoch().count()));
  }

 private:
  Metrics& metrics_;
  MetricName name_;
};

}  // namespace

std::shared_ptr<ExpirySink> make_expiry_sink(Metrics& metrics,
                                             const std::string& prefix,
                                             const std::string& port) {
  return std::make_shared<ExpiryGauges>(
      metrics,
      MetricName{prefix + "_certificate_expiry_timestamp_seconds",
                 "Expiry time of a TLS certificate in use, in seconds since the Unix epoch.",
                 {{"port", port}}});
}

}  // namespace raftkit
