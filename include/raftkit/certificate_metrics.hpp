// A Prometheus gauge for the dates on which TLS certificates expire.
//
//   options.member.peer_tls.options.expiry_sink =
//       raftkit::make_expiry_sink(metrics, "jobs", "peer");
//
// Tier: extend.
#pragma once

#include <memory>
#include <string>

#include "raftkit/prometheus.hpp"
#include "raftkit/tls_options.hpp"

namespace raftkit {

/// Creates a sink for TlsOptions::expiry_sink. It exports
/// PREFIX_certificate_expiry_timestamp_seconds for each certificate that exists, with the labels
/// `port` and `role` (server, client or ca). `metrics` must outlive the sink.
[[nodiscard]] std::shared_ptr<ExpirySink> make_expiry_sink(Metrics& metrics,
                                                           const std::string& prefix,
                                                           const std::string& port);

}  // namespace raftkit
