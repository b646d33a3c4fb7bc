#include "control/http_server.hpp"

#include <algorithm>
#include <atomic>

#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include "raftkit/detail/text.hpp"
#include "raftkit/program.hpp"

namespace raftkit::control {

using transport::HttpResponse;

HttpResponse text_response(unsigned status, std::string text) {
  return {status,
          {{"Content-Type", "text/plain; charset=utf-8"}, {"X-Content-Type-Options", "nosniff"}},
          std::move(text)};
}

/// The bytes of one request or response. The limit on connections bounds the first few.
class HeldBytes {
 public:
  HeldBytes(std::shared_ptr<runtime::MemoryShares> memory, const std::string& address)
      : memory_(std::move(memory)), share_(std::hash<std::string>()(address)) {}
  HeldBytes(const HeldBytes&) = delete;
  HeldBytes(HeldBytes&&) = delete;
  HeldBytes& operator=(const HeldBytes&) = delete;
  HeldBytes& operator=(HeldBytes&&) = delete;
  ~HeldBytes() {
    if (taken_ > 0) memory_->give_back(share_, taken_);
  }

  [[nodiscard]] bool add(std::size_t bytes) {
    constexpr std::size_t free_bytes = 8'192;
    if (asked_.fetch_add(bytes) + bytes <= free_bytes) return true;
    if (!memory_->take(share_, bytes)) return false;
    taken_ += bytes;
    return true;
  }

 private:
  const std::shared_ptr<runtime::MemoryShares> memory_;
  const GroupId share_;
  std::atomic<std::size_t> asked_ = 0;
  std::atomic<std::size_t> taken_ = 0;
};

/// One connection.
class HttpServer::Client : public std::enable_shared_from_this<Client> {
 public:
  Client(HttpServer& server, Stream stream, std::string address)
      : server_(server),
        stream_(std::move(stream)),
        caller_{std::move(address), {}, stream_.is_encrypted()} {}

  void start(Clients::iterator place) {
    constexpr std::chrono::seconds time_for_handshake{10};
    place_ = place;
    if (!stream_.is_encrypted()) return await_request();
    deadline = Clock::now() + time_for_handshake;
    stream_.async_handshake([self = shared_from_this()](const Result<void>& done) {
      if (!done && done.error() == Errc::malformed)
        self->server_.warn_of_handshake(self->caller_.address, done.error());
      if (!done || !self->place_) return self->close();
      self->caller_.certificate_name = self->stream_.certificate_name();
      self->await_request();
    });
  }

  void close() {
    if (!place_) return;
    const auto self = shared_from_this();
    stream_.close();
    const auto others = server_.clients_.find(caller_.address);
    others->second.erase(*std::exchange(place_, std::nullopt));
    if (others->second.empty()) server_.clients_.erase(others);
    --server_.count_;
  }

  [[nodiscard]] bool is_served() const { return deadline == Clock::time_point::max(); }

  Clock::time_point deadline = Clock::now();

 private:
  static constexpr std::chrono::seconds kPatience{30};
  using Step = std::function<void(error_code, std::size_t)>;

  /// Returns a handler that calls `next` with the number of bytes, unless the connection has ended.
  template <class Next>
  Step then(Next next) {
    return [self = shared_from_this(), next](error_code failed, std::size_t count) {
      failed || !self->place_ ? self->close() : next(count);
    };
  }

  void await_request() {
    deadline = Clock::now() + kPatience;
    reader_ = {};
    early_.empty() ? read_head() : feed(std::exchange(early_, {}));
  }

  void read_head() {
    stream_.async_read_some(boost::asio::buffer(buffer_),
                            then([this](std::size_t count) { feed({buffer_.data(), count}); }));
  }

  void feed(std::string_view bytes) {
    auto head = reader_.feed(std::as_bytes(std::span(bytes)));
    if (!head) return refuse(transport::refusal(head.error()));
    if (!*head) return read_head();
    request_ = **std::move(head);
    const std::string_view length = request_.headers.find("Content-Length");
    const auto size = request_.has_body ? parse_number<std::size_t>(length) : std::size_t{0};
    if (!size || !request_.headers.find("Transfer-Encoding").empty())
      return refuse(text_response(411, "a request with a body needs a Content-Length\n"));
    if (*size > server_.limits_.body_bytes)
      return refuse(text_response(
          413,
          format_text(
              "the body has {} bytes, and the limit is {}\n", *size, server_.limits_.body_bytes)));
    if (!hold(*size))
      return refuse(text_response(
          429, "the requests from this address take too much memory; try again later\n"));

    early_.resize(reader_.rest().size());
    std::ranges::copy(reader_.rest(), std::as_writable_bytes(std::span(early_)).begin());
    request_.body = early_.substr(0, *size);
    early_.erase(0, *size);
    reader_ = {};
    deadline = Clock::now() + kPatience;
    if (request_.body.size() == *size) return serve();
    if (request_.headers.find("Expect").empty()) return read_body(*size);
    static constexpr std::string_view invitation = "HTTP/1.1 100 Continue\r\n\r\n";
    boost::asio::async_write(stream_,
                             boost::asio::buffer(invitation),
                             then([this, size](std::size_t) { read_body(*size); }));
  }

  void read_body(std::size_t size) {
    const std::size_t present = request_.body.size();
    request_.body.resize(size);
    boost::asio::async_read(stream_,
                            boost::asio::buffer(request_.body) + present,
                            then([this](std::size_t) { serve(); }));
  }

  /// Counts these bytes in place of the earlier ones.
  [[nodiscard]] bool hold(std::size_t bytes) {
    held_ = std::make_shared<HeldBytes>(server_.memory_, caller_.address);
    return held_->add(bytes);
  }

  void serve() {
    deadline = Clock::time_point::max();
    Clients& others = server_.clients_.at(caller_.address);
    others.splice(others.end(), others, *place_);
    // The request's bytes count until it is answered, even if its client has gone.
    caller_.hold = std::bind_front(&HeldBytes::add, held_);
    auto respond = [weak = weak_from_this(),
                    executor = stream_.get_executor(),
                    held = std::move(held_)](std::function<HttpResponse()> make) {
      boost::asio::post(executor, [weak, held, make = std::move(make)]() mutable {
        held.reset();
        if (const auto self = weak.lock(); self != nullptr && self->place_) self->answer(make());
      });
    };
    server_.serve_(request_, caller_, std::move(respond));
    caller_.hold = nullptr;
    request_.headers = {};
    request_.body.clear();
    request_.body.shrink_to_fit();
  }

  /// What follows on this connection cannot be trusted to be a request.
  void refuse(HttpResponse response) {
    request_ = {};
    answer(std::move(response));
  }

  /// Without memory for the response, it closes the connection, which leaves the outcome unknown.
  void answer(HttpResponse response) {
    const bool goes_on = request_.keeps_alive && server_.limits_.keeps_alive;
    if (goes_on) response.headers.add("Connection", "keep-alive");
    unsent_ = to_text(response);
    if (request_.method == "HEAD") unsent_.resize(unsent_.size() - response.body.size());
    if (!hold(unsent_.size())) return close();
    deadline = Clock::now() + kPatience;
    boost::asio::async_write(
        stream_, boost::asio::buffer(unsent_), then([this, goes_on](std::size_t) {
          constexpr std::chrono::seconds linger{5};
          unsent_.clear();
          unsent_.shrink_to_fit();
          held_.reset();
          if (goes_on) return await_request();
          deadline = Clock::now() + linger;
          stream_.end();
          drain();
        }));
  }

  /// Closing a socket with unread bytes would take the response back.
  void drain() {
    stream_.async_read_some(boost::asio::buffer(buffer_), then([this](std::size_t) { drain(); }));
  }

  HttpServer& server_;
  Stream stream_;
  Caller caller_;
  std::optional<Clients::iterator> place_;  // empty once it is closed
  std::array<char, 2'048> buffer_ = {};
  transport::HttpRequestReader reader_;
  transport::HttpRequest request_;
  std::string early_;  // has come behind the request
  std::string unsent_;
  std::shared_ptr<HeldBytes> held_;
};

HttpServer::HttpServer(const boost::asio::any_io_executor& executor,
                       Limits limits,
                       Serve serve,
                       std::shared_ptr<LogSink> log)
    : limits_(limits),
      serve_(std::move(serve)),
      log_(std::move(log)),
      memory_(std::make_shared<runtime::MemoryShares>(limits.held_bytes)),
      sweep_(executor) {}

Result<void> HttpServer::listen(std::vector<config::Url> urls, std::string_view option) {
  std::ranges::stable_partition(urls,
                                [](const auto& url) { return transport::opens_early(url.host()); });
  for (const config::Url& url : urls) {
    auto acceptor = raftkit::listen(sweep_.get_executor(), url, option);
    if (!acceptor) return std::move(acceptor).error();
    bound_.emplace_back(*std::move(acceptor), url.is_encrypted());
  }
  return {};
}

void HttpServer::start(std::shared_ptr<Tls> tls) {
  tls_ = std::move(tls);
  for (auto& [acceptor, is_encrypted] : std::exchange(bound_, {})) {
    acceptors_.emplace_back(std::move(acceptor), [this, is_encrypted](Stream::Socket socket) {
      admit(std::move(socket), is_encrypted);
    });
  }
}

void HttpServer::admit(Stream::Socket socket, bool is_encrypted) {
  error_code gone;
  const std::string address = socket.remote_endpoint(gone).address().to_string();
  if (gone || (count_ >= limits_.connections && !make_room_for(address))) return;
  socket.set_option(transport::tcp::no_delay(true), gone);
  Clients& others = clients_[address];
  const auto client = std::make_shared<Client>(
      *this,
      is_encrypted ? Stream(tls_->accepted(std::move(socket))) : Stream(std::move(socket)),
      address);
  ++count_;
  client->start(others.insert(others.end(), client));
  if (!std::exchange(is_sweeping_, true)) close_late_clients();
}

bool HttpServer::make_room_for(const std::string& address) {
  const Clients& most = std::ranges::max_element(clients_, {}, [](const auto& each) {
                          return each.second.size();
                        })->second;
  auto victim = std::ranges::find_if(most, [](const auto& each) { return !each->is_served(); });
  const std::size_t own = clients_.contains(address) ? clients_.at(address).size() : 0;
  if (victim == most.end() && most.size() > own + 1) victim = most.begin();
  if (victim == most.end()) return false;
  (*victim)->close();
  return true;
}

void HttpServer::close_late_clients() {
  std::vector<std::shared_ptr<Client>> late;
  const Clock::time_point now = Clock::now();
  for (const auto& [address, clients] : clients_)
    std::ranges::copy_if(clients, std::back_inserter(late), [now](const auto& each) {
      return each->deadline < now;
    });
  for (const auto& client : late)
    client->close();
  is_sweeping_ = !clients_.empty();
  if (!is_sweeping_) return;
  sweep_.expires_after(std::chrono::seconds(1));
  sweep_.async_wait([this](error_code cancelled) {
    if (!cancelled) close_late_clients();
  });
}

/// A refused client keeps trying, so this logs once in ten seconds.
void HttpServer::warn_of_handshake(const std::string& address, const Error& why) {
  if (Clock::now() < next_warning_) return;
  next_warning_ = Clock::now() + std::chrono::seconds(10);
  log_->log(LogLevel::warn,
            "client_refused",
            "the TLS handshake with a client failed",
            {{"client", address}, {"error", why.message()}});
}

}  // namespace raftkit::control
