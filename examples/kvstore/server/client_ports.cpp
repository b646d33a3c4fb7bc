#include "server/client_ports.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include "raftkit/certificate_metrics.hpp"
#include "raftkit/launch.hpp"
#include "raftkit/program.hpp"

#include "gateway/json_error.hpp"
#include "http/client_address.hpp"
#include "rpc/status.hpp"
#include "rpc/version.hpp"
#include "server/http2_site.hpp"

namespace kvstore {

using raftkit::Error;
using raftkit::Result;

ClientPorts::ClientPorts(boost::asio::io_context& io,
                         const ServerOptions& options,
                         raftkit::Metrics& metrics,
                         const DescriptorBudget& descriptors,
                         std::shared_ptr<raftkit::LogSink> log,
                         const platform::MemoryBudget& memory)
    : io_(io),
      options_(options),
      metrics_(metrics),
      log_(std::move(log)),
      gate_(descriptors,
            log_,
            memory.bytes(platform::Share::kConnections, ConnectionLimiter::kUnlimited)) {}

/// 0.0.0.0 falls back to IPv4 if an address of IPv6 has its port, but not the other way round.
static std::vector<raftkit::config::Url> wildcards_last(std::vector<raftkit::config::Url> urls) {
  std::stable_partition(
      urls.begin(), urls.end(), [](const auto& url) { return url.host() != "0.0.0.0"; });
  return urls;
}

Result<void> ClientPorts::listen() {
  const bool is_apart = !options_.listen_client_http_urls.empty();
  if (auto listening = listen("listen-client-urls",
                              options_.listen_client_urls,
                              is_apart ? empty_site_ : site_,
                              Grpc::offered);
      !listening)
    return listening;
  if (auto listening = listen(
          "listen-client-http-urls", options_.listen_client_http_urls, site_, Grpc::not_offered);
      !listening)
    return listening;
  if (auto listening = listen(
          "listen-metrics-urls", options_.listen_metrics_urls, metrics_site_, Grpc::not_offered);
      !listening)
    return listening;
  return open_tls(options_.client_tls.options);
}

Result<void> ClientPorts::listen(const std::string& option,
                                 const std::vector<raftkit::config::Url>& urls,
                                 const HttpSite& site,
                                 Grpc offer) {
  const auto grpc = [this, &site, offer](raftkit::Stream stream, ClientListener::Place place) {
    serve_http2(std::move(stream), std::move(place), site, offer);
  };
  const auto plain = [&site](raftkit::Stream stream, ClientListener::Place place) {
    serve_http(std::move(stream), site, std::move(place));
  };
  for (const raftkit::config::Url& url : wildcards_last(urls)) {
    const auto shares = [&](const auto& listener) { return listener->maybe_share(url); };
    if (std::any_of(listeners_.begin(), listeners_.end(), shares)) continue;
    auto listener = std::make_shared<ClientListener>(
        io_,
        gate_,
        ClientListener::Handlers{
            .grpc = grpc, .http = plain, .counts_memory = &site != &metrics_site_});
    if (auto listening = listener->listen(url, option); !listening)
      return Error(listening.error().code(),
                   listening.error().message() + raftkit::note_on_host(options_.member));
    listeners_.push_back(std::move(listener));
  }
  return {};
}

bool ClientPorts::serves_https() const {
  const std::array lists = {&options_.listen_client_urls,
                            &options_.listen_client_http_urls,
                            &options_.listen_metrics_urls};
  return std::any_of(lists.begin(), lists.end(), [](const auto* urls) {
    return std::any_of(
        urls->begin(), urls->end(), [](const auto& url) { return url.is_encrypted(); });
  });
}

/// As with etcd, certificates that no port needs may be of any kind.
Result<void> ClientPorts::open_tls(raftkit::TlsOptions options) {
  options.expiry_sink = raftkit::make_expiry_sink(metrics_, "kvstore", "client");
  auto tls = raftkit::Tls::open(options, log_);
  if (!tls && !serves_https()) {
    log_->log(raftkit::LogLevel::warn, "tls_ignored", tls.error().message());
    return open_tls({});
  }
  if (!tls) return Error(tls.error().code(), "client TLS: " + tls.error().message());
  tls_ = *std::move(tls);
  tls_->start_checks(io_.get_executor());
  return {};
}

Result<void> ClientPorts::make_certificate(const std::string& data_directory) {
  if (!options_.client_tls.auto_tls) return {};
  const auto made =
      raftkit::with_own_certificate(options_.client_tls.options,
                                    data_directory + "/fixtures/client",
                                    raftkit::config::hosts(options_.listen_client_urls),
                                    options_.member.self_signed_cert_validity);
  if (!made) return Error(made.error().code(), "--auto-tls: " + made.error().message());
  return open_tls(*made);
}

void ClientPorts::start(const Methods& methods, Readers& readers, Pages pages) {
  clients_ = std::make_unique<http2::Connections>(io_, methods);
  gateway_ = std::make_unique<JsonGateway>(io_.get_executor(), methods, readers);
  metrics_site_.pages = pages;
  for (HttpSite* site : {&site_, &metrics_site_, &empty_site_})
    site->request_memory = methods.request_memory();
  site_.pages = std::move(pages);
  site_.pages["/version"] = constant_page(
      {boost::beast::http::status::ok, kJsonType, version_json(options_.reported_version)});
  site_.access = HttpAccess(options_.host_whitelist,
                            options_.origins,
                            raftkit::config::hosts(options_.advertise_client_urls));
  metrics_site_.access = HttpAccess({}, options_.origins);
  if (options_.enable_grpc_gateway) site_.gateway = gateway_.get();
  for (const auto& listener : listeners_)
    listener->start(tls_);
}

void ClientPorts::serve_http2(raftkit::Stream stream,
                              ClientListener::Place place,
                              const HttpSite& site,
                              Grpc offer) {
  http2::SessionOptions options{.offers_grpc = offer == Grpc::offered,
                                .plain = http2_site(site, stream),
                                .holds_calls = holds_calls_,
                                .address = client_address(stream),
                                .place = std::move(place)};
  // As in etcd, a trusted CA alone does not make certificates name users.
  if (options_.client_tls.options.client_cert_auth)
    options.certificate_name = stream.certificate_name();
  clients_->serve(std::move(stream), std::move(options));
}

void ClientPorts::release_calls() {
  holds_calls_ = false;
  gateway_->open();
  clients_->release_calls();
}

void ClientPorts::drain(std::function<void()> done) {
  constexpr std::chrono::seconds timeout{5};
  for (const auto& listener : listeners_)
    listener->stop();
  const auto on_drained = [this, done = std::move(done)] {
    if (--undrained_ == 0) done();
  };
  gateway_->drain(to_status(raftkit::Errc::stopped), timeout, on_drained);
  clients_->drain(to_status(raftkit::Errc::stopped), timeout, on_drained);
}

void ClientPorts::close() {
  gateway_.reset();
  clients_.reset();
}

}  // namespace kvstore
