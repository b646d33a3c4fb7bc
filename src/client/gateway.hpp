// A host's end of the client protocol, without any I/O.
#pragma once

#include <memory>
#include <mutex>

#include "raftkit/client_call.hpp"
#include "raftkit/detail/channel.hpp"

#include "base/envelope.hpp"
#include "base/interface.hpp"
#include "client/protocol.hpp"

namespace raftkit::client {

/// The member or host behind a gateway. It may answer on any thread, and inside the call.
class Backend : public base::Interface {
 public:
  virtual void forward(GroupId group,
                       SessionRequest request,
                       std::chrono::milliseconds timeout,
                       std::function<void(Result<ProposeResult>)> done) = 0;
  /// With `known`, it is a watch.
  virtual void query(GroupId group,
                     Bytes question,
                     std::optional<Bytes> known,
                     std::chrono::milliseconds timeout,
                     std::function<void(Result<Bytes>)> done) = 0;
  /// Gives a client URL of the group's leader, or an empty text.
  virtual void locate(GroupId group, std::function<void(std::string)> done) = 0;
  [[nodiscard]] virtual std::vector<std::string> client_urls() const = 0;
  [[nodiscard]] virtual ClusterId cluster() const = 0;
  [[nodiscard]] virtual Result<detail::KeyGroups> key_groups() const = 0;
  [[nodiscard]] virtual std::chrono::nanoseconds now() const = 0;
  /// Returns a number that no client can guess.
  [[nodiscard]] virtual std::uint64_t draw_secret() = 0;
};

/// Trusts nothing that a client sends. It decodes each request, and builds the envelope and the
/// session request itself. Owner: one thread, except for the answers.
class Gateway : public std::enable_shared_from_this<Gateway> {
 public:
  using Admit = std::function<Result<void>(const ClientCall&)>;
  struct Sender {
    std::string name = {};  ///< from a verified certificate
    std::string address = {};
    /// Counts the bytes of a result, on any thread. It returns false at the memory limit.
    std::function<bool(std::size_t)> hold = [](std::size_t) { return true; };
  };

  Gateway(std::unique_ptr<Backend> backend,
          const detail::MachineType& type,
          std::size_t max_command_bytes,
          Admit admit);

  /// Carries out the calls in `body`. It calls `done` on
  /// any thread, unless it fails. Errors: malformed.
  [[nodiscard]] Result<void> serve(std::string_view body,
                                   Sender sender,
                                   std::function<void(Answers)> done);

 private:
  struct Batch;
  struct Sealed {
    GroupId group;
    Bytes envelope = {};
  };
  struct Leader {
    std::string url = {};
    std::chrono::nanoseconds fresh_until{0};
  };

  void begin(const Call& call, const std::shared_ptr<Batch>& batch, std::size_t place);
  [[nodiscard]] Result<Sealed> seal(const Call& call, std::string_view name) const;
  [[nodiscard]] Result<base::Item> rewrite(const Request& request,
                                           const Call& call,
                                           detail::Rewritten& again,
                                           std::optional<GroupId>& group) const;
  [[nodiscard]] bool may_open(const Sender& sender, GroupId group);
  [[nodiscard]] std::string leader_of(GroupId group);

  const std::unique_ptr<Backend> backend_;
  const detail::MachineType& type_;
  const std::uint32_t newest_;
  const std::size_t max_command_bytes_;
  const Admit admit_;
  std::map<std::uint32_t, std::string> layouts_;
  /// By name, address and group: the time at which the openings so far are paid for.
  std::map<std::tuple<std::string, std::string, GroupId>, std::chrono::nanoseconds> openings_;
  std::chrono::nanoseconds next_sweep_{0};
  std::mutex mutex_;  // guards leaders_, which the backend's threads fill in
  std::map<GroupId, Leader> leaders_;
};

}  // namespace raftkit::client
