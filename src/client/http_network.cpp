#include "client/http_network.hpp"

#include <poll.h>

#include <boost/asio/post.hpp>

#include "raftkit/detail/text.hpp"

#include "base/utf8.hpp"
#include "client/protocol.hpp"

namespace raftkit::client {

namespace {

constexpr std::size_t kCallConnections = 64;
constexpr std::size_t kWatchConnections = 1'024;
/// A host closes a connection after half a minute without a request.
constexpr std::chrono::seconds kLongestIdle{20};
constexpr std::size_t kLargestResponse = std::size_t{256} << 20;

/// A proxy may send 502, 503 or 504 after it has passed the request on.
Result<Bytes> body_of(transport::HttpResponse response, const transport::Url& url) {
  if (response.status == 200) {
    const auto body = std::make_shared<const std::string>(std::move(response.body));
    return Bytes::aliasing(body, std::as_bytes(std::span(*body)));
  }
  constexpr std::size_t most_quoted = 200;
  const std::string text = response.body.substr(0, std::min(response.body.find('\n'), most_quoted));
  Errc code = response.status / 100 == 4 ? Errc::peer_unreachable : Errc::commit_unknown;
  if (response.status == 413) code = Errc::command_too_large;
  if (response.status == 429) code = Errc::overloaded;
  return Error(
      code,
      format_text(
          "{}: HTTP status {}: {}", to_string(url), response.status, base::valid_utf8(text)));
}

/// A host sends nothing on an idle connection but its end.
bool is_readable(Stream& stream) {
  pollfd socket{stream.lowest_layer().native_handle(), POLLIN, 0};
  return ::poll(&socket, 1, 0) != 0;
}

Error lost(const transport::HttpCall& call, const Error& why) {
  return {call.has_sent() ? Errc::commit_unknown : Errc::peer_unreachable, why.message()};
}

}  // namespace

void HttpNetwork::post(const std::string& url,
                       const Bytes& body,
                       std::chrono::milliseconds timeout,
                       Lane lane,
                       OnResponse done) {
  const auto refuse = [&](Errc code, std::string why) {
    after({}, [done, error = Error(code, std::move(why))] { done(error); });
  };
  const auto address = transport::parse_url(url);
  if (is_closed_ || !address)
    return refuse(Errc::peer_unreachable,
                  address ? "the client has stopped" : address.error().message());
  if (address->is_encrypted && tls_ == nullptr)
    return refuse(Errc::peer_unreachable, "the client has no options for TLS");
  Pool& pool = pools_[{url, lane}];
  if (lane == Lane::watches && pool.running.size() == kWatchConnections)
    return refuse(Errc::overloaded,
                  format_text("this client has {} watches on {}", kWatchConnections, url));
  pool.waiting.push_back({body, timeout, std::move(done)});
  start_waiting(*address, lane, pool);
}

void HttpNetwork::start_waiting(const transport::Url& url, Lane lane, Pool& pool) {
  while (!pool.idle.empty() && pool.idle.front().first + kLongestIdle < now())
    pool.idle.pop_front();
  while (!pool.waiting.empty() &&
         (lane == Lane::watches || pool.running.size() < kCallConnections)) {
    Waiting next = std::move(pool.waiting.front());
    pool.waiting.pop_front();
    const auto call = std::make_shared<transport::HttpCall>(executor_, url, kLongestCall, tls_);
    call->allow_response_of(kLargestResponse);
    // A host that has restarted meanwhile could not have carried a request out, but would leave
    // that in doubt.
    while (!pool.idle.empty() && is_readable(pool.idle.back().second))
      pool.idle.pop_back();
    if (!pool.idle.empty()) {
      call->reuse(std::move(pool.idle.back().second));
      pool.idle.pop_back();
    }
    const auto place = pool.running.insert(pool.running.end(), {call, std::move(next.done)});
    const auto end = [this, url, lane, &pool, place](Result<Bytes> response) {
      const OnResponse done = std::move(place->done);
      pool.running.erase(place);
      start_waiting(url, lane, pool);
      done(std::move(response));
    };
    const auto answered = [this, url, &pool, end](transport::HttpExchange exchange) {
      if (exchange.response.headers.find("Connection") != "close" && exchange.rest.empty())
        pool.idle.emplace_back(now(), std::move(exchange.stream));
      end(body_of(std::move(exchange.response), url));
    };
    const auto failed = [this, &pool, place, end](PeerState /*state*/, const Error& why) {
      pool.idle.clear();
      fail_waiting(pool, why);
      end(lost(*place->call, why));
    };
    const transport::HttpRequest request{
        "POST",
        std::string(kCallsPath),
        {{"Host", host_and_port(url)}, {"Content-Type", std::string(kProtobufType)}},
        true,
        std::string(next.body.view())};
    call->start(resolver_, request, {nullptr, answered, failed}, next.timeout);
  }
}

/// They would each wait for the same dead host in turn.
void HttpNetwork::fail_waiting(Pool& pool, const Error& why) {
  for (Waiting& each : std::exchange(pool.waiting, {}))
    after({}, [done = std::move(each.done), text = why.message()] {
      done(Error(Errc::peer_unreachable, text));
    });
}

void HttpNetwork::after(std::chrono::milliseconds pause, std::function<void()> then) {
  if (pause.count() <= 0 || is_closed_) return boost::asio::post(executor_, std::move(then));
  const auto timer = timers_.emplace(timers_.end(), executor_, pause);
  timer->async_wait([this, timer, then = std::move(then)](error_code) {
    timers_.erase(timer);
    then();
  });
}

void HttpNetwork::close() {
  is_closed_ = true;
  const Error why(Errc::stopped, "the client has stopped");
  for (auto& [key, pool] : pools_) {
    pool.idle.clear();
    fail_waiting(pool, why);
    for (Running& each : std::exchange(pool.running, {})) {
      each.call->cancel();
      after({}, [done = std::move(each.done), error = lost(*each.call, why)] { done(error); });
    }
  }
  for (boost::asio::steady_timer& timer : timers_)
    timer.cancel();
  resolver_.close();
}

}  // namespace raftkit::client
