#include "server/http2_site.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <boost/algorithm/string/case_conv.hpp>

#include "http/client_address.hpp"
#include "http/target.hpp"
#include "server/http_routes.hpp"

namespace kvstore {

namespace http = boost::beast::http;

namespace {

/// The stream keeps it alive until it closes.
class Http2Reply final : public HttpReply, public std::enable_shared_from_this<Http2Reply> {
 public:
  Http2Reply(std::shared_ptr<http2::PlainRequest> stream, std::string allowed_origin)
      : stream_(std::move(stream)),
        executor_(stream_->executor()),
        allowed_origin_(std::move(allowed_origin)),
        is_head_(stream_->head().method == "HEAD") {}

  void start() {
    stream_->listen({.on_writable =
                         [this] {
                           set_writable();
                           if (source_ != nullptr) source_->on_writable();
                         },
                     .on_close =
                         [self = shared_from_this()] {
                           self->source_.reset();
                           self->set_gone();
                         }});
  }

  void answer(HttpAnswer answer) override {
    boost::asio::post(executor_, [self = shared_from_this(), answer = std::move(answer)]() mutable {
      self->send_head(answer, {{"content-length", std::to_string(answer.body.size())}});
      if (!self->is_head_) self->write(std::move(answer.body), std::move(answer.held));
      self->end();
    });
  }
  [[nodiscard]] bool attach(std::shared_ptr<HttpSource> source) override {
    if (!stream_->wait()) return false;
    source_ = std::move(source);
    return true;
  }
  void begin(const std::string& type) override { send_head({http::status::ok, type, {}}, {}); }
  void write(std::string piece, std::shared_ptr<const void> held) override {
    stream_->write(std::move(piece), std::move(held));
  }
  void end() override { stream_->end(); }
  [[nodiscard]] std::size_t waiting_bytes() const override { return stream_->waiting_bytes(); }
  void release_request(Request request) override {
    request == Request::freed ? stream_->release_request() : stream_->keep_request();
  }
  void abort() override { stream_->abort(); }

 private:
  void send_head(const HttpAnswer& answer, std::vector<http2::Field> fields) {
    for (http2::Field& field : fields_of(answer, allowed_origin_))
      fields.push_back({boost::algorithm::to_lower_copy(field.name), std::move(field.value)});
    stream_->begin(static_cast<unsigned>(answer.status), fields);
  }

  const std::shared_ptr<http2::PlainRequest> stream_;
  const Call::Executor executor_;
  const std::string allowed_origin_;
  const bool is_head_;
  std::shared_ptr<HttpSource> source_;
};

HttpRequest as_http_request(http2::PlainRequest& stream) {
  const http2::RequestHead& head = stream.head();
  HttpRequest request;
  request.method_string(head.method);
  request.target(head.path);
  for (const http2::Field& field : head.fields)
    request.insert(field.name, field.value);
  if (!head.host.empty()) request.set(http::field::host, head.host);
  request.body() = stream.take_body();
  return request;
}

void serve_plain_request(const HttpSite& site,
                         const HttpPeer& peer,
                         const std::shared_ptr<http2::PlainRequest>& stream) {
  HttpRequest request = as_http_request(*stream);
  const auto reply = std::make_shared<Http2Reply>(
      stream, site.access.allowed_origin(text_of(request[http::field::origin])));
  reply->start();
  const http2::RequestHead& head = stream->head();
  const auto path = path_of(head.path);
  if (!path || head.path.empty() || head.method.empty() || request.count(http::field::host) != 1)
    return reply->answer(plain_answer(http::status::bad_request));
  route(site, *path, std::move(request), peer, reply);
}

}  // namespace

http2::PlainService http2_site(const HttpSite& site, const raftkit::Stream& stream) {
  const auto serve =
      [&site, address = client_address(stream), is_encrypted = stream.is_encrypted()](
          const std::shared_ptr<http2::PlainRequest>& request) {
        serve_plain_request(site, {{request->client(), address}, is_encrypted}, request);
      };
  return {serve, max_body_bytes(site)};
}

}  // namespace kvstore
