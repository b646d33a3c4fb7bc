// The way of a Tunnel's sockets from any thread to the transport's executor.
#pragma once

#include <fcntl.h>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <unistd.h>
#include <utility>

#include "raftkit/tunnel.hpp"

#include "transport/asio.hpp"

namespace raftkit::transport {

/// Sockets that arrive after its destruction are closed, and do not touch the executor, whose
/// context may be gone. Owner: the executor.
class SocketInbox {
 public:
  using Handler = std::function<void(const error_code&, tcp::socket)>;

  /// `handler` can still be called for a socket that was on its way at the destruction.
  SocketInbox(const asio::any_io_executor& executor, Handler handler) {
    shared_->receiver = Receiver{executor, std::move(handler)};
  }
  SocketInbox(const SocketInbox&) = delete;
  SocketInbox(SocketInbox&&) = delete;
  SocketInbox& operator=(const SocketInbox&) = delete;
  SocketInbox& operator=(SocketInbox&&) = delete;
  ~SocketInbox() {
    const std::lock_guard lock(shared_->mutex);
    shared_->receiver.reset();
  }

  [[nodiscard]] Tunnel::DialHandler sender() const {
    return [shared = shared_](error_code failed, int descriptor) {
      shared->deliver(failed, descriptor);
    };
  }

 private:
  struct Receiver {
    asio::any_io_executor executor;
    Handler handler;
  };
  struct Shared {
    void deliver(error_code failed, int descriptor) {
      const std::lock_guard lock(mutex);
      if (!receiver) {
        if (!failed) ::close(descriptor);
        return;
      }
      tcp::socket socket(receiver->executor);
      if (!failed) {
        (void)::fcntl(descriptor, F_SETFD, FD_CLOEXEC);
        socket.assign(tcp::v4(), descriptor, failed);
        if (failed) ::close(descriptor);
      }
      asio::post(receiver->executor,
                 [handler = receiver->handler, failed, socket = std::move(socket)]() mutable {
                   handler(failed, std::move(socket));
                 });
    }

    std::mutex mutex;  // guards receiver
    std::optional<Receiver> receiver;
  };

  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace raftkit::transport
