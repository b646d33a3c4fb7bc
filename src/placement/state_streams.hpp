// Hands out the states of this host's replicas piece by piece, for backups.
#pragma once

#include "placement/local_calls.hpp"

namespace raftkit::placement {

/// With the stream 0 it asks for a new one, which has all acknowledged commands.
struct StateRequest {
  GroupId group;
  std::uint64_t stream = 0;

  static auto fields(auto& self) { return std::tie(self.group, self.stream); }
};

struct StatePiece {
  std::uint64_t stream = 0;
  EntryId last;
  std::uint32_t level = 0;
  Bytes content = {};         ///< empty at the end
  bool has_sessions = false;  ///< false from raftkit 0.8.0
  bool is_typed = false;

  static auto fields(auto& self) {
    return std::tie(
        self.stream, self.last, self.level, self.content, self.has_sessions, self.is_typed);
  }
};

/// Owner: the engine's strand.
class StateStreams {
 public:
  StateStreams(LocalHost& local_host, LocalCalls& local) : local_host_(local_host), local_(local) {}

  void serve();
  /// Returns the number of a stream with the state at the cut, which ends with the cut.
  [[nodiscard]] std::uint64_t reserve(GroupId group, const std::shared_ptr<driver::Cut>& cut);
  /// Drops the streams that their readers have left, or all if the host is stopping.
  void tick();
  [[nodiscard]] bool is_reading() const { return jobs_ > 0; }
  /// Returns whether a stream keeps the group's state machine.
  [[nodiscard]] bool holds(GroupId group) const;
  void close() { streams_.clear(); }

 private:
  using Reply = runtime::HostRequests::Reply;
  using Captured = detail::Completion<error_code, std::unique_ptr<SnapshotSource>>;
  struct Stream {
    GroupId group;
    std::optional<std::weak_ptr<driver::Cut>> cut = {};
    std::shared_ptr<Node> node = {};  // keeps the state machine
    std::unique_ptr<SnapshotSource> source = {};
    Error failure = Errc::not_found;  // why it has no source
    std::uint64_t used_at = 0;
    std::optional<std::uint64_t> needed_since = {};  // its stopped replica has been in the way
    Reply reply = {};                                // while a piece is wanted
    bool is_busy = false;                            // Only a job may touch `source`.
  };

  void open(GroupId id, Reply reply);
  void capture_at(std::uint64_t id, EntryId last);
  [[nodiscard]] Captured begin_capture(std::uint64_t id);
  void begin_step(Stream& stream);
  void answer(std::uint64_t id);
  [[nodiscard]] bool is_spare(GroupId group) const;
  [[nodiscard]] bool is_overdue(const Stream& stream) const;
  [[nodiscard]] bool is_left(Stream& stream) const;
  void drop(std::uint64_t id, Stream& stream);
  void read(std::uint64_t id, Stream& stream);
  void end_step(std::uint64_t id, const Result<StatePiece>& piece);

  LocalHost& local_host_;
  LocalCalls& local_;
  std::map<std::uint64_t, Stream> streams_;
  std::size_t jobs_ = 0;
};

}  // namespace raftkit::placement
