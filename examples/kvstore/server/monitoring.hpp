// What monitoring and orchestrators ask of a member: its metrics, and how it is.
#pragma once

#include <map>
#include <string>

#include "raftkit/prometheus.hpp"

#include "metrics/probes.hpp"
#include "server/http.hpp"
#include "server/services.hpp"

namespace kvstore {

class Monitoring {
 public:
  /// Counts the calls to `services` from now on. Everything must outlive the pages.
  Monitoring(boost::asio::io_context& io, raftkit::Metrics& metrics, Services& services);

  void add_to(std::map<std::string, HttpPage>& pages);
  /// Probes::set_serving().
  void set_serving(bool is_serving) { probes_.set_serving(is_serving); }

 private:
  raftkit::Metrics& metrics_;
  Readers& readers_;
  Probes probes_;
};

}  // namespace kvstore
