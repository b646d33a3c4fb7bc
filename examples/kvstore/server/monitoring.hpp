// The monitoring endpoints of a member: /metrics and the health probes.
#pragma once

#include <map>
#include <string>

#include "raftkit/prometheus.hpp"

#include "metrics/probes.hpp"
#include "metrics/read_storms.hpp"
#include "server/http.hpp"
#include "server/services.hpp"

namespace kvstore {

class Monitoring {
 public:
  /// Starts counting the calls to `services`. This object and all arguments must outlive the
  /// endpoints.
  Monitoring(boost::asio::io_context& io, raftkit::Metrics& metrics, Services& services);

  void add_to(std::map<std::string, HttpPage>& pages);
  /// Calls Probes::set_serving().
  void set_serving(bool is_serving) { probes_.set_serving(is_serving); }

 private:
  raftkit::Metrics& metrics_;
  Readers& readers_;
  Probes probes_;
  ReadStorms storms_;
};

}  // namespace kvstore
