#include "transport/tcp/listener.hpp"

#include <boost/asio/ip/v6_only.hpp>

#include "transport/url.hpp"

namespace raftkit::transport {

namespace {

/// After an error that will not go away by asking again at once, such as no free file descriptor.
constexpr std::chrono::milliseconds kAcceptPause{100};

}  // namespace

Result<void> Listener::start() {
  if (context_->options.tunnel != nullptr) {
    listen_through(*context_->options.tunnel);
    return {};
  }
  const std::vector<std::string>& wanted = context_->options.listen_urls;
  std::vector<std::unique_ptr<Address>> opened(wanted.size());
  for (const bool is_early : {true, false}) {
    for (std::size_t each = 0; each < wanted.size(); ++each) {
      const auto parsed = parse_url(wanted[each]);
      if ((!parsed || opens_early(parsed->host)) != is_early) continue;
      auto address = open(wanted[each]);
      if (!address) return std::move(address).error();
      opened[each] = *std::move(address);
    }
  }
  addresses_ = std::move(opened);
  for (const auto& url : urls()) {
    context_->log->log(
        LogLevel::info, "listening_for_peers", "listening for peers", {{"url", url}});
  }
  // Callers wait in the backlog until the executor runs; this thread need not be one of its own, so
  // it touches nothing any more.
  asio::post(context_->executor, [self = shared_from_this()] {
    if (!self->on_accept_) return;
    for (const auto& address : self->addresses_)
      self->accept(*address);
  });
  return {};
}

void Listener::listen_through(Tunnel& tunnel) {
  tunnelled_.emplace(context_->executor,
                     [weak = weak_from_this()](const error_code& failed, tcp::socket socket) {
                       const auto self = weak.lock();
                       if (!failed && self != nullptr && self->on_accept_)
                         self->on_accept_(Stream(std::move(socket)));
                     });
  tunnel.listen([send = tunnelled_->sender()](int socket) { send({}, socket); });
}

void Listener::close() {
  if (tunnelled_) context_->options.tunnel->listen({});
  tunnelled_.reset();
  on_accept_ = nullptr;
  boost::system::error_code ignored;
  for (const auto& address : addresses_) {
    address->acceptor.close(ignored);
    address->retry.cancel();
  }
}

std::vector<std::string> Listener::urls() const {
  std::vector<std::string> urls;
  for (const auto& address : addresses_) {
    boost::system::error_code ec;
    const auto endpoint = address->acceptor.local_endpoint(ec);
    urls.push_back(to_string(Url{address->host, endpoint.port(), address->is_encrypted}));
  }
  return urls;
}

Result<std::unique_ptr<Listener::Address>> Listener::open(const std::string& url) {
  const auto parsed = parse_url(url);
  if (!parsed) return parsed.error();
  boost::system::error_code ec;
  const auto ip =
      asio::ip::make_address(parsed->host == "localhost" ? "127.0.0.1" : parsed->host, ec);
  if (ec) {
    return Error(Errc::invalid_option,
                 "URL \"" + url + "\" cannot be listened on: expected an IP address or localhost");
  }
  auto address = std::make_unique<Address>(Address{parsed->host,
                                                   parsed->is_encrypted,
                                                   tcp::acceptor(context_->executor),
                                                   asio::steady_timer(context_->executor)});
  ec = open_listener(address->acceptor, {ip, parsed->port});
  if (!ec) address->acceptor.non_blocking(true, ec);
  if (ec) return Error(Errc::address_unavailable, "cannot listen on " + url + ": " + ec.message());
  return address;
}

void Listener::accept(Address& address) {
  address.acceptor.async_wait(
      tcp::acceptor::wait_read,
      [self = shared_from_this(), &address](boost::system::error_code ec) {
        if (!self->on_accept_) return;
        tcp::socket socket(address.acceptor.get_executor());
        const tcp protocol = ec ? tcp::v4() : address.acceptor.local_endpoint(ec).protocol();
        if (!ec) ec = adopt(socket, protocol, accept_descriptor(address.acceptor));
        if (ec && ec != asio::error::connection_aborted && ec != asio::error::would_block)
          return self->accept_later(address, ec);
        address.is_failing = false;
        if (!ec)
          self->on_accept_(address.is_encrypted
                               ? Stream(self->context_->tls->accepted(std::move(socket)))
                               : Stream(std::move(socket)));
        if (self->on_accept_) self->accept(address);
      });
}

void Listener::accept_later(Address& address, const boost::system::error_code& why) {
  if (!std::exchange(address.is_failing, true)) {
    context_->log->log(LogLevel::warn,
                       "accept_failed",
                       "cannot accept a connection; retrying",
                       {{"url", address.host}, {"error", why.message()}});
  }
  address.retry.expires_after(kAcceptPause);
  address.retry.async_wait([self = shared_from_this(), &address](boost::system::error_code ec) {
    if (!ec && self->on_accept_) self->accept(address);
  });
}

}  // namespace raftkit::transport
