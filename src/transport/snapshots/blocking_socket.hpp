// A blocking socket with timeouts.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "raftkit/result.hpp"

#include "tls/channel.hpp"

namespace raftkit::transport {

/// Reads and writes with a limit on how long nothing may move. Owner: one thread at a time;
/// cancel() is thread-safe.
class BlockingSocket final : private tls::PatientWire {
 public:
  /// Takes over a connected, non-blocking descriptor, and bytes that were already read from it.
  /// `channel`: what encrypts the connection, if anything does.
  BlockingSocket(int descriptor,
                 std::vector<std::byte> received,
                 std::shared_ptr<tls::Channel> channel = nullptr);
  ~BlockingSocket() override;  // closes it
  BlockingSocket(const BlockingSocket&) = delete;
  BlockingSocket& operator=(const BlockingSocket&) = delete;
  BlockingSocket(BlockingSocket&&) = delete;
  BlockingSocket& operator=(BlockingSocket&&) = delete;

  /// Errors of all: timed_out: nothing moved for so long · stopped: after cancel() ·
  /// peer_unreachable: the connection ended.
  [[nodiscard]] Result<void> write(std::span<const std::byte> bytes,
                                   std::chrono::milliseconds idle);
  /// At least one byte.
  [[nodiscard]] Result<std::size_t> read_some(std::span<std::byte> buffer,
                                              std::chrono::milliseconds idle);
  /// All of `buffer`.
  [[nodiscard]] Result<void> read(std::span<std::byte> buffer, std::chrono::milliseconds idle);
  /// Whether there is something to read now.
  [[nodiscard]] bool is_readable();
  /// Lets time pass, unless the connection ends.
  void pause(std::chrono::milliseconds duration);
  /// Nothing more will be written; waits until the other side has closed, for at most `limit`.
  void finish(std::chrono::milliseconds limit);

  void cancel();

  /// Before encryption and after decryption.
  [[nodiscard]] std::uint64_t bytes_written() const { return bytes_written_; }
  [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  Result<std::size_t> read_plain(std::span<std::byte> buffer, std::chrono::milliseconds idle);
  Result<void> wait(short events, std::chrono::milliseconds limit);
  /// What goes over the network: at least one byte of it.
  Result<std::size_t> send(std::span<const std::byte> bytes, std::chrono::milliseconds idle);
  Result<std::size_t> receive(std::span<std::byte> buffer, std::chrono::milliseconds idle);

  std::size_t read_wire(std::span<std::byte> room, boost::system::error_code& failed) override;
  std::size_t write_wire(std::span<const std::byte> bytes,
                         boost::system::error_code& failed) override;
  std::size_t moved(const Result<std::size_t>& count, boost::system::error_code& failed);
  /// What `failed`, which the channel says, was for it: the network's error, or its own.
  [[nodiscard]] Error explain(const boost::system::error_code& failed) const;

  int descriptor_;
  std::shared_ptr<tls::Channel> channel_;
  std::chrono::milliseconds idle_{0};  ///< of what the channel does now
  std::optional<Error> wire_error_;
  std::atomic<bool> cancelled_{false};
  std::vector<std::byte> received_;
  std::size_t received_offset_ = 0;
  std::uint64_t bytes_written_ = 0;
  std::uint64_t bytes_read_ = 0;
};

}  // namespace raftkit::transport
