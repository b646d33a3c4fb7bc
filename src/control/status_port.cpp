#include "control/status_port.hpp"

#include <algorithm>

#include "raftkit/program.hpp"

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
  if (has_https) {
    options.client_cert_auth = options.client_cert_auth || !options.trusted_ca_file.empty();
    auto opened = Tls::open(options, log);
    if (!opened)
      return Error(opened.error().code(), "TLS for the status page: " + opened.error().message());
    tls_ = *std::move(opened);
  }
  if (auto valid = config::check_listen_urls("listen-status-urls", member.listen_status_urls, true);
      !valid)
    return valid;
  std::vector<config::Url> urls = member.listen_status_urls;
  std::stable_partition(
      urls.begin(), urls.end(), [](const auto& url) { return transport::opens_early(url.host()); });
  for (const config::Url& url : urls) {
    auto acceptor = raftkit::listen(executor_, url, "listen-status-urls");
    if (!acceptor) return std::move(acceptor).error();
    listeners_.emplace_back(*std::move(acceptor),
                            [this, is_encrypted = url.is_encrypted()](Stream::Socket socket) {
                              return open(is_encrypted ? Stream(tls_->accepted(std::move(socket)))
                                                       : Stream(std::move(socket)));
                            });
  }
  return {};
}

std::shared_ptr<Connection> StatusPort::open(Stream stream) {
  auto connection = std::make_shared<Connection>(std::move(stream));
  connection->start([this, reader = transport::HttpRequestReader()](
                        Connection& client, std::string_view bytes) mutable {
    const auto request = reader.feed(std::as_bytes(std::span(bytes)));
    if (request && !*request) return true;
    request ? enqueue(request->value(), client.weak_from_this())
            : client.finish(to_text(transport::refusal(request.error())));
    return false;
  });
  return connection;
}

void StatusPort::enqueue(const transport::HttpRequest& request,
                         const std::weak_ptr<Connection>& client) {
  boost::asio::post(
      request.target == "/status.json" || request.target == "/metrics" ? surveys_ : others_,
      [this, path = request.target, method = request.method, client] {
        if (client.expired()) return;
        const auto made = base::no_throw(Errc::io_error, [&]() -> Result<HttpResponse> {
          return method == "GET" || method == "HEAD" || method == "OPTIONS"
                     ? answer(path)
                     : response(405, "this port is read-only\n");
        });
        std::string text =
            to_text(made ? *made : response(500, "the member has failed to make this page\n"));
        if (method == "HEAD") text.resize(text.find("\r\n\r\n") + 4);
        boost::asio::post(executor_, [client, text = std::move(text)]() mutable {
          if (const auto waiting = client.lock()) waiting->finish(std::move(text));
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
