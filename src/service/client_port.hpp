// The port on which a Service serves clients outside the cluster.
#pragma once

#include <memory>
#include <optional>
#include <thread>

#include <boost/asio/io_context.hpp>

#include "raftkit/http_access.hpp"
#include "raftkit/service.hpp"

#include "client/gateway.hpp"
#include "control/http_server.hpp"

namespace raftkit::serving {

/// It has a thread of its own, which decodes the requests and calls ClientPortOptions::admit.
class ClientPort {
 public:
  /// Checks the options, and binds the addresses. Errors: invalid_option · address_unavailable.
  [[nodiscard]] static Result<std::shared_ptr<ClientPort>> open(
      ClientPortOptions options,
      const config::MemberOptions& member,
      std::size_t max_command_bytes,
      const std::shared_ptr<LogSink>& log);

  ClientPort(ClientPortOptions options,
             std::size_t max_command_bytes,
             std::shared_ptr<LogSink> log);
  ClientPort(const ClientPort&) = delete;
  ClientPort(ClientPort&&) = delete;
  ClientPort& operator=(const ClientPort&) = delete;
  ClientPort& operator=(ClientPort&&) = delete;
  /// Sends the answers that it has got.
  ~ClientPort();

  /// Returns the value of kClientUrlsAttribute.
  [[nodiscard]] std::string advertised() const;
  [[nodiscard]] const TlsOptions& tls_options() const { return options_.tls.options; }
  /// Begins to serve. --auto-tls needs the data directory, so that must exist.
  [[nodiscard]] Result<void> start(std::unique_ptr<client::Backend> backend,
                                   const detail::MachineType& type,
                                   const config::MemberOptions& member);

 private:
  [[nodiscard]] Result<void> open_tls(const TlsOptions& options);
  void serve(const transport::HttpRequest& request,
             const control::HttpServer::Caller& caller,
             const control::HttpServer::Respond& respond);

  const ClientPortOptions options_;
  const std::size_t max_command_bytes_;
  const std::shared_ptr<LogSink> log_;
  const HttpAccess access_;
  boost::asio::io_context io_;
  std::shared_ptr<Tls> tls_;
  std::shared_ptr<client::Gateway> gateway_;
  control::HttpServer server_;
  std::thread thread_;
};

}  // namespace raftkit::serving
