#include "metrics/call_metrics.hpp"

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include <google/protobuf/descriptor.h>

#include "rpc/version.hpp"

namespace kvstore {

namespace {

using Labels = std::map<std::string, std::string>;

const std::vector<double> kSeconds = {.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10};

/// `path` as in "/etcdserverpb.KV/Range".
Labels labels_of(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  const std::string service(path.substr(1, slash - 1));
  const std::string method(path.substr(slash + 1));
  const auto* found =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(service + "." + method);
  const bool sends_many = found != nullptr && found->client_streaming();
  const bool gets_many = found != nullptr && found->server_streaming();
  const std::string type = sends_many ? (gets_many ? "bidi_stream" : "client_stream")
                                      : (gets_many ? "server_stream" : "unary");
  return {{"grpc_type", type}, {"grpc_service", service}, {"grpc_method", method}};
}

/// The series that etcd keeps for some methods, beside those of gRPC.
class EtcdSeries {
 public:
  EtcdSeries(const Labels& labels, raftkit::Metrics& metrics) {
    const std::string& method = labels.at("grpc_method");
    const bool is_of_data =
        labels.at("grpc_type") == "unary" &&
        (labels.at("grpc_service") == "etcdserverpb.KV" || method.starts_with("Lease"));
    for (auto* series : {&of_failures_, &of_successes_}) {
      const std::string success = series == &of_successes_ ? "true" : "false";
      if (is_of_data)
        series->push_back(&metrics.histogram({"etcd_server_request_duration_seconds",
                                              "The time from a request to its response.",
                                              {{"type", method}, {"success", success}}},
                                             raftkit::doubling(.001, 14)));
      if (method == "Range")
        series->push_back(&metrics.histogram({"etcd_server_range_duration_seconds",
                                              "The time from a range request to its response.",
                                              {{"success", success}}},
                                             raftkit::doubling(.0001, 20)));
    }
    if (method != "Defragment") return;
    of_successes_.push_back(&metrics.histogram(
        {"etcd_disk_backend_defrag_duration_seconds", "The duration of defragmentations."},
        raftkit::doubling(.1, 13)));
    running_ = std::make_shared<std::atomic<int>>();
    metrics.gauge({"etcd_disk_defrag_inflight",
                   "1 while a client waits for a defragmentation, and 0 otherwise."},
                  [running = running_] { return *running > 0 ? 1.0 : 0.0; });
  }

  void on_start() {
    if (running_) ++*running_;
  }
  void on_end(StatusCode code, double seconds) {
    if (running_) --*running_;
    for (prometheus::Histogram* each : code == StatusCode::ok ? of_successes_ : of_failures_)
      each->Observe(seconds);
  }

 private:
  std::vector<prometheus::Histogram*> of_successes_;
  std::vector<prometheus::Histogram*> of_failures_;
  std::shared_ptr<std::atomic<int>> running_;
};

/// Counts the calls of one type by the version that their clients send. Owner: the calls' thread.
class VersionCounter {
 public:
  VersionCounter(raftkit::Metrics& metrics, std::string type)
      : metrics_(metrics), type_(std::move(type)), unknown_(add("unknown")) {}

  void count(const Call& call) {
    if (call.client() != kServerAsClient)
      series_of(call.metadata("client-api-version")).Increment();
  }

 private:
  // Clients choose the label, so its length and the number of series need limits.
  static constexpr std::size_t kMaxVersions = 32;
  static constexpr std::size_t kMaxVersionBytes = 12;

  prometheus::Counter& series_of(std::string_view version) {
    if (version.empty() || version.size() > kMaxVersionBytes) return unknown_;
    if (const auto found = series_.find(version); found != series_.end()) return *found->second;
    return series_.size() < kMaxVersions && cluster_version_of(version) ? add(std::string(version))
                                                                        : unknown_;
  }
  prometheus::Counter& add(const std::string& version) {
    return *(series_[version] =
                 &metrics_.counter({"etcd_server_client_requests_total",
                                    "The number of calls that clients have started.",
                                    {{"type", type_}, {"client_api_version", version}}}));
  }

  raftkit::Metrics& metrics_;
  std::string type_;
  std::map<std::string, prometheus::Counter*, std::less<>> series_;
  prometheus::Counter& unknown_;
};

class CallCounter final : public CallObserver {
 public:
  CallCounter(const Labels& labels, raftkit::Metrics& metrics)
      : etcd_(labels, metrics),
        started_(metrics.counter(
            {"grpc_server_started_total", "Total number of RPCs started on the server.", labels})),
        received_(metrics.counter({"grpc_server_msg_received_total",
                                   "Total number of RPC stream messages received on the server.",
                                   labels})),
        sent_(metrics.counter({"grpc_server_msg_sent_total",
                               "Total number of gRPC stream messages sent by the server.",
                               labels})),
        seconds_(metrics.histogram(
            {"grpc_server_handling_seconds",
             "Histogram of response latency (seconds) of gRPC that had been application-level "
             "handled by the server.",
             labels},
            kSeconds)),
        received_bytes_(metrics.counter({"etcd_network_client_grpc_received_bytes_total",
                                         "The total number of bytes received from grpc clients."})),
        sent_bytes_(metrics.counter({"etcd_network_client_grpc_sent_bytes_total",
                                     "The total number of bytes sent to grpc clients."})) {
    Labels with_code = labels;
    for (std::size_t code = 0; code < kStatusCodeNames.size(); ++code) {
      with_code["grpc_code"] = kStatusCodeNames[code];
      handled_[code] = &metrics.counter(
          {"grpc_server_handled_total",
           "Total number of RPCs completed on the server, regardless of success or failure.",
           with_code});
    }
  }

  void on_start() override {
    started_.Increment();
    etcd_.on_start();
  }
  void on_received(std::size_t bytes) override {
    received_.Increment();
    received_bytes_.Increment(static_cast<double>(bytes));
  }
  void on_sent(std::size_t bytes) override {
    sent_.Increment();
    sent_bytes_.Increment(static_cast<double>(bytes));
  }
  void on_end(StatusCode code, std::chrono::nanoseconds took) override {
    handled_.at(static_cast<std::size_t>(code))->Increment();
    seconds_.Observe(std::chrono::duration<double>(took).count());
    etcd_.on_end(code, std::chrono::duration<double>(took).count());
  }

 private:
  EtcdSeries etcd_;
  prometheus::Counter& started_;
  prometheus::Counter& received_;
  prometheus::Counter& sent_;
  std::array<prometheus::Counter*, kStatusCodeNames.size()> handled_{};
  prometheus::Histogram& seconds_;
  prometheus::Counter& received_bytes_;  // of all methods together
  prometheus::Counter& sent_bytes_;
};

}  // namespace

void count_calls(Methods& methods, raftkit::Metrics& metrics) {
  const auto unary = std::make_shared<VersionCounter>(metrics, "unary");
  const auto streams = std::make_shared<VersionCounter>(metrics, "stream");
  methods.for_each([&](const std::string& path, Method& method) {
    method.observer = std::make_shared<CallCounter>(labels_of(path), metrics);
    if (method.answer) {
      method.answer = [unary, answer = std::move(method.answer)](std::shared_ptr<Call> call,
                                                                 std::string_view message) {
        unary->count(*call);
        answer(std::move(call), message);
      };
    }
    if (method.open) {
      method.open = [streams, open = std::move(method.open)](Call& call) {
        streams->count(call);
        return open(call);
      };
    }
  });
}

}  // namespace kvstore
