#include "metrics/metrics_page.hpp"

#include "rpc/status.hpp"

namespace kvstore {

using boost::beast::http::status;

HttpPage make_metrics_page(raftkit::Metrics& metrics, Readers& readers) {
  return [&metrics, &readers](const std::string&, const std::function<void(HttpAnswer)>& done) {
    // Some of them are asked of the file system.
    readers.async_read_for_server(
        Readers::Kind::key, [&metrics, done](raftkit::error_code refused) {
          if (refused)
            return done(
                {status::service_unavailable, kTextType, to_status(raftkit::Error(refused)).text});
          done({status::ok, "text/plain; version=0.0.4; charset=utf-8", metrics.text()});
        });
  };
}

}  // namespace kvstore
