#include "control/status_port.hpp"

#include <algorithm>

#include "base/no_throw.hpp"
#include "control/show.hpp"

namespace raftkit::control {

namespace {

using transport::HttpResponse;

HttpResponse response(unsigned status,
                      std::string_view body,
                      const std::string& type = "text/plain") {
  return {
      status,
      {{"Content-Type", type + "; charset=utf-8"},
       {"Cache-Control", "no-store"},
       {"Allow", "GET, HEAD, OPTIONS"},
       {"X-Content-Type-Options", "nosniff"},
       {"Content-Security-Policy",
        "default-src 'none'; script-src 'self'; connect-src 'self'; style-src 'unsafe-inline'"}},
      std::string(body)};
}

/// The reason for a stop can quote the program's exception.
HttpResponse unanswered(const Error& error) {
  return response(503,
                  error == Errc::timed_out ? error.message() + "\n" : "the member has stopped\n");
}

}  // namespace

Result<void> StatusPort::listen(const config::MemberOptions& member,
                                const std::shared_ptr<LogSink>& log) {
  TlsOptions options = member.status_tls;
  const bool has_https = std::ranges::any_of(member.listen_status_urls, &config::Url::is_encrypted);
  if (has_https ? options.cert_file.empty() || options.key_file.empty() : options != TlsOptions())
    return Error(Errc::invalid_option,
                 "TLS for the status page needs an https URL in --listen-status-urls, "
                 "--status-cert-file and --status-key-file");
  std::shared_ptr<Tls> tls;
  if (has_https) {
    options.client_cert_auth = options.client_cert_auth || !options.trusted_ca_file.empty();
    auto opened = Tls::open(options, log);
    if (!opened)
      return Error(opened.error().code(), "TLS for the status page: " + opened.error().message());
    tls = *std::move(opened);
  }
  if (auto valid = config::check_listen_urls("listen-status-urls", member.listen_status_urls, true);
      !valid)
    return valid;
  const HttpServer::Limits limits{
      .connections = 64, .body_bytes = 64 << 10, .held_bytes = 256 << 20};
  const auto serve = [this](const auto& request,
                            const auto& /*caller*/,
                            HttpServer::Respond respond) { enqueue(request, std::move(respond)); };
  auto bound = server_.emplace(executor_, limits, serve, log)
                   .listen(member.listen_status_urls, "listen-status-urls");
  if (bound) server_->start(std::move(tls));
  return bound;
}

void StatusPort::enqueue(const transport::HttpRequest& request, HttpServer::Respond respond) {
  boost::asio::post(
      request.target == "/status.json" || request.target == "/metrics" ? surveys_ : others_,
      [this, path = request.target, method = request.method, respond = std::move(respond)] {
        const auto made = base::no_throw(Errc::io_error, [&]() -> Result<HttpResponse> {
          return method == "GET" || method == "HEAD" || method == "OPTIONS"
                     ? answer(path)
                     : response(405, "this port is read-only\n");
        });
        respond([made] {
          return made.value_or(response(500, "the member has failed to make this page\n"));
        });
      });
}

HttpResponse StatusPort::answer(const std::string& path) {
  if (path == "/") return response(200, kPageHtml, "text/html");
  if (path == "/page.js") return response(200, kPageScript, "text/javascript");
  if (!is_attached_)
    return path == "/livez" ? response(200, "ok\n") : response(503, "the member is starting\n");
  if (path == "/livez" || path == "/readyz") return probe(path);
  if (path != "/status.json" && path != "/metrics")
    return response(404, "this port serves /, /status.json, /livez, /readyz and /metrics\n");
  if (std::chrono::steady_clock::now() >= fresh_until_) {
    auto view = target_.survey(stop_.get_token());
    if (view) view->redact();
    surveyed_ =
        view ? response(200, status_json(*view), "application/json") : unanswered(view.error());
    const std::vector failed{Problem{Code::host_failed}};
    gauge_ = view ? problems_gauge(view->problems) + backup_gauge(*view) : problems_gauge(failed);
    fresh_until_ = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  }
  if (path == "/status.json") return surveyed_;
  return response(
      200, target_.engine->metrics().prometheus_text() + gauge_, "text/plain; version=0.0.4");
}

HttpResponse StatusPort::probe(const std::string& path) const {
  const auto own = target_.fetch_report(stop_.get_token());
  if (!own) return unanswered(own.error());
  if (own->has_failed) return response(503, "the member has failed\n");
  if (path == "/readyz" && own->start) return response(503, own->start->text + "\n");
  return path == "/livez" || still_serves(*own)
             ? response(200, "ok\n")
             : response(503,
                        "no call can succeed here, because no healthy replica reaches a leader\n");
}

}  // namespace raftkit::control
