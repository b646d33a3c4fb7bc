#include "service/client_port.hpp"

#include <algorithm>
#include <sys/resource.h>

#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"

namespace raftkit::serving {

using control::HttpServer;
using transport::HttpResponse;

namespace {

constexpr std::string_view kListenOption = "listen-client-urls";

bool has_https(const ClientPortOptions& options) {
  return std::ranges::any_of(options.listen_urls, &config::Url::is_encrypted);
}

Result<void> complete_port(ClientPortOptions& options,
                           const config::MemberOptions& member,
                           LogSink& log) {
  if (options.max_connections == 0 || options.max_held_bytes == 0)
    return Error(Errc::invalid_option,
                 "ClientPortOptions::max_connections and max_held_bytes must not be 0");
  const std::array listeners = {config::ListenOption{kListenOption, options.listen_urls},
                                config::ListenOption{"listen-peer-urls", member.listen_peer_urls}};
  if (auto good = config::check_listen_option(listeners.front()); !good) return good;
  if (auto distinct = config::check_listeners(listeners); !distinct) return distinct;
  if (options.advertise_urls.empty()) {
    if (std::ranges::any_of(options.listen_urls, [](const config::Url& url) {
          return url.host() == "0.0.0.0" || url.host() == "::";
        }))
      return Error(Errc::invalid_option,
                   "--advertise-client-urls is required when --listen-client-urls has a wildcard "
                   "address: set it to the URLs at which clients reach this member");
    options.advertise_urls = options.listen_urls;
  }
  if (auto good = config::check_advertise_urls("advertise-client-urls", options.advertise_urls);
      !good)
    return good;

  const TlsOptions& common = member.peer_tls.options;
  TlsOptions& tls = options.tls.options;
  if (tls.cipher_suites.empty()) tls.cipher_suites = common.cipher_suites;
  tls.min_version = std::max(tls.min_version, common.min_version);
  tls.max_version = std::min(tls.max_version, common.max_version);
  config::Run run;
  auto guarded = config::complete_port_tls(
      config::PortUse::clients, options.tls, kListenOption, options.listen_urls, run);
  config::log_notices(log, run.notices);
  return guarded;
}

/// The log and the databases need descriptors too.
HttpServer::Limits limits_of(const ClientPortOptions& options, std::size_t max_command_bytes) {
  constexpr std::size_t room_for_batches = std::size_t{1} << 20;
  rlimit descriptors = {RLIM_INFINITY, RLIM_INFINITY};
  (void)::getrlimit(RLIMIT_NOFILE, &descriptors);
  return {std::min<std::size_t>(options.max_connections, descriptors.rlim_cur / 2),
          max_command_bytes + room_for_batches,
          options.max_held_bytes,
          true};
}

}  // namespace

Result<std::shared_ptr<ClientPort>> ClientPort::open(ClientPortOptions options,
                                                     const config::MemberOptions& member,
                                                     std::size_t max_command_bytes,
                                                     const std::shared_ptr<LogSink>& log) {
  if (auto good = complete_port(options, member, *log); !good) return std::move(good).error();
  auto port = std::make_shared<ClientPort>(options, max_command_bytes, log);
  auto opened = options.tls.auto_tls ? Result<void>() : port->open_tls(options.tls.options);
  if (opened) opened = port->server_.listen(options.listen_urls, kListenOption);
  if (!opened) return std::move(opened).error();
  return port;
}

ClientPort::ClientPort(ClientPortOptions options,
                       std::size_t max_command_bytes,
                       std::shared_ptr<LogSink> log)
    : options_(std::move(options)),
      max_command_bytes_(max_command_bytes),
      log_(std::move(log)),
      access_(options_.host_whitelist, options_.origins, config::hosts(options_.advertise_urls)),
      server_(io_.get_executor(),
              limits_of(options_, max_command_bytes),
              std::bind_front(&ClientPort::serve, this),
              log_) {}

ClientPort::~ClientPort() {
  if (!thread_.joinable()) return;
  boost::asio::post(io_, [this] { io_.stop(); });
  thread_.join();
}

std::string ClientPort::advertised() const {
  std::string urls;
  for (const config::Url& url : options_.advertise_urls)
    urls += (urls.empty() ? "" : ",") + url.text();
  return urls;
}

Result<void> ClientPort::open_tls(const TlsOptions& options) {
  if (!has_https(options_)) return {};
  auto tls = Tls::open(options, log_);
  if (!tls) return Error(tls.error().code(), "client TLS: " + tls.error().message());
  tls_ = *std::move(tls);
  return {};
}

Result<void> ClientPort::start(std::unique_ptr<client::Backend> backend,
                               const detail::MachineType& type,
                               const config::MemberOptions& member) {
  if (options_.tls.auto_tls) {
    const auto made = with_own_certificate(tls_options(),
                                           member.data_dir + "/fixtures/client",
                                           config::hosts(options_.listen_urls),
                                           member.self_signed_cert_validity);
    if (!made) return Error(made.error().code(), "--auto-tls: " + made.error().message());
    if (auto opened = open_tls(*made); !opened) return opened;
  }
  gateway_ = std::make_shared<client::Gateway>(
      std::move(backend), type, max_command_bytes_, options_.admit);
  if (tls_ != nullptr) tls_->start_checks(io_.get_executor());
  server_.start(tls_);
  return base::no_throw(Errc::overloaded, [this] {
    thread_ = base::start_thread("raft-clients", [this] {
      const auto work = boost::asio::make_work_guard(io_);
      io_.run();
    });
    return Result<void>();
  });
}

void ClientPort::serve(const transport::HttpRequest& request,
                       const HttpServer::Caller& caller,
                       const HttpServer::Respond& respond) {
  const std::string_view origin = request.headers.find("Origin");
  const auto for_browser =
      [allowed = origin.empty() ? "" : access_.allowed_origin(origin)](HttpResponse response) {
        if (allowed.empty()) return response;
        response.headers.add("Access-Control-Allow-Origin", allowed);
        response.headers.add("Access-Control-Allow-Headers", "content-type");
        return response;
      };
  const auto say = [&](unsigned status, std::string text) {
    respond([response = for_browser(control::text_response(status, std::move(text)))] {
      return response;
    });
  };
  if (auto refused = access_.refusal(origin, request.headers.find("Host"), caller.is_encrypted))
    return say(refused->status, std::move(refused->text));
  // Browsers ask this before they call, and load balancers to see whether a server is there.
  if (request.method == "OPTIONS") return say(200, "");
  const std::string usage = "POST a message Calls of client.proto to " +
                            std::string(client::kCallsPath) + " as " +
                            std::string(client::kProtobufType) + "\n";
  if (request.target != client::kCallsPath || request.method != "POST") return say(404, usage);
  if (request.headers.find("Content-Type") != client::kProtobufType) return say(415, usage);

  const bool is_verified = tls_options().client_cert_auth || !tls_options().trusted_ca_file.empty();
  const auto begun =
      gateway_->serve(request.body,
                      {is_verified ? caller.certificate_name : "", caller.address, caller.hold},
                      [respond, for_browser](client::Answers answers) {
                        respond([for_browser, answers = std::move(answers)] {
                          base::ProtoWriter body;
                          base::records::write_record(body, answers);
                          return for_browser({200,
                                              {{"Content-Type", std::string(client::kProtobufType)},
                                               {"X-Content-Type-Options", "nosniff"}},
                                              body.take()});
                        });
                      });
  if (!begun) say(400, begun.error().message() + "\n");
}

}  // namespace raftkit::serving
