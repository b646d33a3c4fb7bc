#include "server/http.hpp"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <sstream>
#include <string_view>

#include <boost/asio/write.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include "gateway/json_gateway.hpp"
#include "gateway/paths.hpp"
#include "http/client_address.hpp"
#include "http/target.hpp"
#include "http/timed_stream.hpp"
#include "http/websocket.hpp"
#include "server/http1_reply.hpp"
#include "server/http_routes.hpp"

namespace kvstore {

namespace {

namespace beast = boost::beast;
namespace http = beast::http;
using boost::system::error_code;

constexpr std::chrono::seconds kIdle{60};
constexpr std::chrono::seconds kLinger{5};
constexpr std::size_t kDrainBytes = 8192;
constexpr std::size_t kSmallReadBytes = 2048;

/// No other connection has the same name at the same time.
std::string name_of_connection(raftkit::Stream& stream) {
  error_code gone;
  std::ostringstream name;
  name << "http/" << stream.lowest_layer().remote_endpoint(gone);
  // The clients of a Unix domain socket have no addresses that would tell them apart.
  name << '/' << stream.lowest_layer().native_handle();
  return name.str();
}

/// Counts the fields as for HTTP/2: many short ones take far more memory than their bytes.
std::size_t bytes_of_fields(const http::fields& fields) {
  std::size_t bytes = 0;
  for (const auto& field : fields)
    bytes += http2::field_bytes(text_of(field.name_string()), text_of(field.value()));
  return bytes;
}

/// Why a request cannot be read, for its sender; none if there is no request, or its sender has
/// gone.
std::optional<http::status> refusal(error_code code) {
  if (code == http::error::header_limit || code == http::error::buffer_overflow)
    return http::status::request_header_fields_too_large;
  if (code == http::error::body_limit) return http::status::payload_too_large;
  if (code == http::error::end_of_stream || code == http::error::partial_message) return {};
  const bool is_malformed = code.category() == make_error_code(http::error::bad_method).category();
  return is_malformed ? std::optional(http::status::bad_request) : std::nullopt;
}

/// One connection; keeps itself alive while something is under way.
class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(raftkit::Stream stream, const HttpSite& site, std::shared_ptr<const void> place)
      : stream_(std::make_shared<TimedStream>(std::move(stream), std::move(place))),
        site_(site),
        peer_{{name_of_connection(stream_->stream()), client_address(stream_->stream())},
              stream_->stream().is_encrypted()} {}

  void read() {
    reservation_.reset();
    held_.release();
    parser_.emplace();
    parser_->header_limit(http2::kMaxHeadBytes);
    parser_->body_limit(max_body_bytes(site_));
    stream_->expires_after(kIdle);
    // An idle connection keeps no memory of a large request.
    if (buffer_.capacity() > kSmallReadBytes) buffer_.shrink_to_fit();
    if (buffer_.size() == 0) return parse();
    boost::asio::post(stream_->get_executor(), [self = shared_from_this()] { self->parse(); });
  }

 private:
  /// Beast's own loop would hide the fields that it has consumed, and applies no limit to them.
  void parse() {
    const bool had_header = parser_->is_header_done();
    error_code code;
    while (!code && buffer_.size() > 0 && !parser_->is_done())
      buffer_.consume(parser_->put(buffer_.data(), code));
    if (code && code != http::error::need_more) return fail(code);

    const auto& request = parser_->get();
    const std::size_t fields = bytes_of_fields(request);
    if (fields > http2::kMaxHeadBytes || buffer_.size() >= http2::kMaxHeadBytes)
      return fail(http::error::header_limit);
    const bool is_header_new = parser_->is_header_done() && !had_header;
    if (!had_header && !held_.account().is_known)
      held_.account().show({is_header_new ? token_of(request) : "", {}});
    head_bytes_ = fields + request.target().size();
    admit(is_header_new && beast::iequals(request[http::field::expect], "100-continue"));
  }

  void admit(bool needs_invitation) {
    const HeldRequest held = {parser_->get().body().size() + buffer_.size(), parser_->is_done()};
    const Hold answer = hold(held, [self = shared_from_this(), needs_invitation] {
      self->stream_->expires_after(kIdle);
      self->admit(needs_invitation);
    });
    if (answer == Hold::later) return stream_->expires_never();
    if (answer == Hold::refused) return refuse(http::status::too_many_requests);
    needs_invitation ? invite() : go_on();
  }

  /// Nothing is read while a large request waits for its memory, so TCP holds the client back.
  Hold hold(const HeldRequest& request, std::function<void()> retry) {
    const std::size_t announced =
        parser_->is_header_done() ? parser_->content_length().value_or(0) : 0;
    const bool is_large = std::max(announced, request.bytes) > kUnaskedBytes;
    request_ = request;
    if (!is_large) reservation_.reset();
    if (is_large && reservation_ == nullptr && held_.account().is_known && retry) {
      reservation_ =
          turn_.take(announced > 0 ? announced : max_body_bytes(site_), std::move(retry));
      if (reservation_ == nullptr) return Hold::later;
      checked_bytes_ = request.bytes;
      reservation_->on_contention([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->drop_if_stalled();
      });
    }
    const std::size_t reserved = reservation_ == nullptr ? 0 : reservation_->bytes();
    if (held_.resize(head_bytes_ + request.bytes - std::min(request.bytes, reserved)))
      return Hold::granted;
    (void)held_.refuse();
    return Hold::refused;
  }

  /// Other requests wait for the memory of this one. A client that does not read its response meets
  /// the timeout of the write instead.
  void drop_if_stalled() {
    const std::size_t before = std::exchange(checked_bytes_, request_.bytes);
    if (!request_.is_complete && request_.bytes < before + kLeastProgressBytes) stream_->close();
  }

  /// A call that may wait for ever, also for its client, must not keep memory that other requests
  /// wait for.
  void release_request(HttpReply::Request request) {
    if (request == HttpReply::Request::freed) request_.bytes = 0;
    reservation_.reset();
    if (hold(request_, nullptr) == Hold::refused) stream_->close();
  }

  void go_on() { parser_->is_done() ? answer() : receive(); }

  void receive() {
    const bool is_large = parser_->get().body().size() + buffer_.size() >= kSmallReadBytes;
    const std::size_t room = (is_large ? buffer_.max_size() : kSmallReadBytes) - buffer_.size();
    stream_->async_read_some(buffer_.prepare(room),
                             [self = shared_from_this()](error_code code, std::size_t count) {
                               self->buffer_.commit(count);
                               if (!code) self->parse();
                             });
  }

  /// Clients with much to send ask first, and wait a second for the answer.
  void invite() {
    static constexpr std::string_view line = "HTTP/1.1 100 Continue\r\n\r\n";
    boost::asio::async_write(*stream_,
                             boost::asio::buffer(line),
                             [self = shared_from_this()](error_code code, std::size_t) {
                               if (!code) self->go_on();
                             });
  }

  void answer() {
    const auto& request = parser_->get();
    const auto path = path_of(text_of(request.target()));
    if (!path || (request.version() == 11 && request.count(http::field::host) != 1))
      return refuse(http::status::bad_request);
    if (site_.gateway != nullptr && is_gateway_path(*path) && is_websocket_upgrade(request))
      return upgrade(*path);
    const auto reply = make_reply(request.keep_alive());
    route(site_, *path, parser_->release(), peer_, reply);
  }

  /// Hands the connection over to a WebSocket.
  void upgrade(const std::string& path) {
    const auto& request = parser_->get();
    auto refused = access_refusal(site_, request, peer_);
    if (!refused) refused = site_.gateway->refusal(path);
    if (refused) return make_reply(false)->answer(*std::move(refused));
    accept_websocket(stream_,
                     request,
                     {max_body_bytes(site_),
                      std::bind_front(&Connection::hold, shared_from_this()),
                      std::bind_front(&Connection::release_request, shared_from_this())},
                     [self = shared_from_this(), path](const std::shared_ptr<DuplexReply>& reply) {
                       self->site_.gateway->serve_messages(
                           path, self->parser_->get(), self->peer_.client, reply);
                     });
  }

  void fail(error_code code) {
    if (const auto status = refusal(code)) refuse(*status);
  }
  /// What follows on this connection cannot be trusted to be a request.
  void refuse(http::status status) {
    make_reply(false)->answer(plain_answer(status));
    parser_.reset();
    buffer_.clear();
    buffer_.shrink_to_fit();
    reservation_.reset();
    held_.release();
  }

  std::shared_ptr<HttpReply> make_reply(bool keeps_alive) {
    const auto& request = parser_->get();
    return std::make_shared<Http1Reply>(
        stream_,
        Http1Reply::Form{
            .is_http10 = request.version() == 10,
            .is_head = request.method() == http::verb::head,
            .allowed_origin = site_.access.allowed_origin(text_of(request[http::field::origin])),
            .keeps_alive = keeps_alive,
            .release_request = std::bind_front(&Connection::release_request, shared_from_this())},
        [self = shared_from_this()](bool may_go_on) { may_go_on ? self->read() : self->end(); });
  }

  void end() {
    reservation_.reset();
    stream_->stream().end();
    stream_->expires_after(kLinger);
    drain();
  }
  /// Closing a socket with unread bytes in it would take the answer back.
  void drain() {
    buffer_.clear();
    stream_->async_read_some(buffer_.prepare(kDrainBytes),
                             [self = shared_from_this()](error_code code, std::size_t) {
                               if (!code) self->drain();
                             });
  }

  std::shared_ptr<TimedStream> stream_;
  const HttpSite& site_;
  const HttpPeer peer_;
  HeldMemory held_{MemoryAccount::of_connection(site_.request_memory)};
  MemoryTurn turn_{site_.request_memory->large, stream_->get_executor()};
  platform::Reservation reservation_;  // for a large request
  HeldRequest request_;
  std::size_t checked_bytes_ = 0;  // of request_, at the last drop_if_stalled()
  std::size_t head_bytes_ = 0;
  // The limit also bounds the lines around chunks, and trailers, which the parser does not.
  beast::flat_buffer buffer_{http2::kMaxHeadBytes};
  std::optional<http::request_parser<http::string_body>> parser_;
};

}  // namespace

void serve_http(raftkit::Stream stream, const HttpSite& site, std::shared_ptr<const void> place) {
  std::make_shared<Connection>(std::move(stream), site, std::move(place))->read();
}

}  // namespace kvstore
