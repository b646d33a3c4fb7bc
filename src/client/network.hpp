// What a client needs from its surroundings, which the simulator replaces.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include <boost/asio/any_io_executor.hpp>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "base/interface.hpp"

namespace raftkit::client {

/// It calls no function from inside the call that has given it. Owner: the executor's one thread.
class Network : public base::Interface {
 public:
  using OnResponse = std::function<void(Result<Bytes>)>;
  /// A watch occupies its connection, so no other request waits for it.
  enum class Lane : std::uint8_t { calls, watches };

  /// Sends one request to the client port at `url`.
  ///
  /// Errors:
  /// - commit_unknown: The host may have got the request.
  /// - overloaded, command_too_large: The host works, and has not carried the request out.
  /// - peer_unreachable: No host has carried it out.
  virtual void post(const std::string& url,
                    const Bytes& body,
                    std::chrono::milliseconds timeout,
                    Lane lane,
                    OnResponse done) = 0;
  virtual void after(std::chrono::milliseconds pause, std::function<void()> then) = 0;
  [[nodiscard]] virtual std::chrono::steady_clock::time_point now() const = 0;
  [[nodiscard]] virtual boost::asio::any_io_executor executor() = 0;
};

}  // namespace raftkit::client
