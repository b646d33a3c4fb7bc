// The ports on which a member serves clients and monitoring, with their TLS and their connections.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"
#include "raftkit/prometheus.hpp"
#include "raftkit/result.hpp"

#include "gateway/json_gateway.hpp"
#include "grpc/connections.hpp"
#include "platform/memory_budget.hpp"
#include "process/descriptors.hpp"
#include "rpc/readers.hpp"
#include "server/client_listener.hpp"
#include "server/connection_limiter.hpp"
#include "server/http.hpp"
#include "server/options.hpp"

namespace kvstore {

/// Owner: the only thread that runs `io`.
class ClientPorts {
 public:
  /// HTTP endpoints by path, which all ports serve.
  using Pages = std::map<std::string, HttpPage>;

  /// All arguments must outlive this object.
  ClientPorts(boost::asio::io_context& io,
              const ServerOptions& options,
              raftkit::Metrics& metrics,
              const DescriptorBudget& descriptors,
              std::shared_ptr<raftkit::LogSink> log,
              const platform::MemoryBudget& memory = {});

  /// Binds all ports and reads the certificates. Connections are not answered yet.
  [[nodiscard]] raftkit::Result<void> listen();
  /// Implements --auto-tls, whose certificate is stored in the existing `data_directory`.
  [[nodiscard]] raftkit::Result<void> make_certificate(const std::string& data_directory);
  /// Starts to serve `pages` and /version. Until release_calls(), gRPC clients wait or use other
  /// members. `methods` and `readers` must live until close().
  void start(const Methods& methods, Readers& readers, Pages pages);
  void release_calls();
  /// Closes the ports. Calls `done` when the calls in progress have been answered, or after five
  /// seconds.
  void drain(std::function<void()> done);
  /// Ends all connections. `io` must have stopped.
  void close();

 private:
  enum class Grpc { offered, not_offered };

  [[nodiscard]] raftkit::Result<void> listen(const std::string& option,
                                             const std::vector<raftkit::config::Url>& urls,
                                             const HttpSite& site,
                                             Grpc offer);
  [[nodiscard]] bool serves_https() const;
  [[nodiscard]] raftkit::Result<void> open_tls(raftkit::TlsOptions options);
  void serve_http2(raftkit::Stream stream,
                   ClientListener::Place place,
                   const HttpSite& site,
                   Grpc offer);

  boost::asio::io_context& io_;
  const ServerOptions& options_;
  raftkit::Metrics& metrics_;
  std::shared_ptr<raftkit::LogSink> log_;
  ConnectionLimiter gate_;
  std::shared_ptr<raftkit::Tls> tls_;
  std::vector<std::shared_ptr<ClientListener>> listeners_;
  HttpSite site_;
  HttpSite metrics_site_;
  HttpSite empty_site_;
  std::unique_ptr<http2::Connections> clients_;
  std::unique_ptr<JsonGateway> gateway_;
  bool holds_calls_ = true;
  int undrained_ = 2;  // of gateway_ and clients_
};

}  // namespace kvstore
