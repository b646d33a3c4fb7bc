#include "jepsen-lite/metrics.hpp"

#include <arpa/inet.h>
#include <array>
#include <cstdint>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

namespace raftkit::jepsen {

namespace {

bool connect_socket(int socket, const std::string& endpoint) {
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};
  setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  const std::size_t colon = endpoint.find(':');
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoul(endpoint.substr(colon + 1))));
  inet_pton(AF_INET, endpoint.substr(0, colon).c_str(), &address.sin_addr);
  return ::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
}

/// Returns as much of the response as has arrived.
std::string fetch_metrics(const std::string& endpoint, const std::string& token) {
  const std::string request = "GET /metrics HTTP/1.1\r\nHost: " + endpoint + "\r\n" +
                              (token.empty() ? "" : "Authorization: " + token + "\r\n") +
                              "Connection: close\r\n\r\n";
  std::string response;
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (socket < 0) return response;
  if (connect_socket(socket, endpoint) &&
      ::send(socket, request.data(), request.size(), MSG_NOSIGNAL) > 0) {
    std::array<char, 16 << 10> buffer{};
    ssize_t size = 0;
    while ((size = ::recv(socket, buffer.data(), buffer.size(), 0)) > 0)
      response.append(buffer.data(), static_cast<std::size_t>(size));
  }
  close(socket);
  return response;
}

}  // namespace

std::optional<double> read_metric(const std::string& endpoint,
                                  const std::string& name,
                                  const std::string& token) {
  const std::string page = fetch_metrics(endpoint, token);
  const std::string label = "\n" + name + " ";
  const std::size_t line = page.find(label);
  if (line == std::string::npos) return std::nullopt;
  const std::size_t value = line + label.size();
  const std::size_t end = page.find('\n', value);
  if (end == std::string::npos) return std::nullopt;
  return std::stod(page.substr(value, end - value));
}

}  // namespace raftkit::jepsen
