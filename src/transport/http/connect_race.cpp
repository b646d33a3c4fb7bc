#include "transport/http/connect_race.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::transport {

std::vector<tcp::endpoint> in_turn(const std::vector<asio::ip::address>& addresses,
                                   std::uint16_t port) {
  std::vector<asio::ip::address> first_family = addresses;
  const auto other = std::stable_partition(
      first_family.begin(), first_family.end(), [&](const asio::ip::address& address) {
        return address.is_v6() == addresses.front().is_v6();
      });
  std::vector<tcp::endpoint> endpoints;
  for (auto one = first_family.begin(), two = other; one != other || two != first_family.end();) {
    if (one != other) endpoints.emplace_back(*one++, port);
    if (two != first_family.end()) endpoints.emplace_back(*two++, port);
  }
  return endpoints;
}

ConnectRace::ConnectRace(asio::any_io_executor executor,
                         std::vector<tcp::endpoint> endpoints,
                         std::chrono::milliseconds head_start)
    : executor_(std::move(executor)),
      endpoints_(std::move(endpoints)),
      head_start_(head_start),
      timer_(executor_) {}

void ConnectRace::start(OnEnd on_end) {
  on_end_ = std::move(on_end);
  begin_next();
}

void ConnectRace::cancel() {
  on_end_ = nullptr;
  timer_.cancel();
  sockets_.clear();
}

void ConnectRace::begin_next() {
  const std::size_t next = sockets_.size();
  if (next == endpoints_.size()) return;
  tcp::socket& socket = sockets_.emplace_back(executor_);
  const auto on_connect = [self = shared_from_this(), &socket](boost::system::error_code ec) {
    if (!self->on_end_) return;
    if (ec) return self->on_failed(ec);
    self->end(ec, std::move(socket));
  };
  if (const error_code failed = open_socket(socket, endpoints_[next].protocol())) {
    asio::post(executor_, [on_connect, failed] { on_connect(failed); });
  } else {
    socket.async_connect(endpoints_[next], on_connect);
  }
  timer_.expires_after(head_start_);
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (!ec && self->on_end_) self->begin_next();
  });
}

void ConnectRace::on_failed(const boost::system::error_code& why) {
  if (why_ != asio::error::connection_refused) why_ = why;
  if (++failures_ == endpoints_.size()) return end(why_, tcp::socket(executor_));
  begin_next();
}

void ConnectRace::end(const boost::system::error_code& ec, tcp::socket socket) {
  const OnEnd on_end = std::exchange(on_end_, nullptr);
  cancel();
  on_end(ec, std::move(socket));
}

}  // namespace raftkit::transport
