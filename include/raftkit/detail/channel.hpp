// Takes the encoded requests of a Client to their groups.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "raftkit/detail/answer.hpp"
#include "raftkit/detail/machine_type.hpp"
#include "raftkit/node_types.hpp"

namespace raftkit::detail {

/// The groups over which the keys are spread.
struct KeyGroups {
  [[nodiscard]] GroupId group_of(std::string_view key) const;

  GroupId first = {};
  std::uint64_t count = 1;
};

/// What a Client adds to each of its calls.
struct CallScope {
  std::optional<GroupId> group = {};  ///< of the requests without a key
  std::optional<Term> term = {};      ///< in which this host must lead `group`
};

struct TypedCall {
  const RequestType* type = nullptr;
  std::string body = {};
  std::uint32_t version = 0;         ///< of the request's fields
  std::uint32_t reader_version = 0;  ///< up to which the caller knows the answer's fields
  CallScope scope = {};
  std::optional<std::string> known = {};  ///< Only a watch has it.
};

/// Thread-safe.
class Channel {
 public:
  Channel() = default;
  Channel(const Channel&) = delete;
  Channel(Channel&&) = delete;
  Channel& operator=(const Channel&) = delete;
  Channel& operator=(Channel&&) = delete;
  virtual ~Channel() = default;

  /// Gives the encoded answer.
  void send(const TypedCall& call, const CallLimits& limits, Answer<Bytes> answer);
  [[nodiscard]] Result<Bytes> wait(const TypedCall& call, const CallLimits& limits);
  [[nodiscard]] virtual Result<KeyGroups> key_groups() const = 0;
  /// Returns the group of a request's key, or else the one that its caller has `named`.
  [[nodiscard]] static Result<GroupId> group_for(
      const RequestType& type,
      const std::optional<std::string>& key,
      std::optional<GroupId> named,
      const std::function<Result<KeyGroups>()>& key_groups);

 protected:
  /// A call in the form that the state machine reads.
  struct Sealed {
    GroupId group;
    bool is_command = false;
    Bytes envelope = {};
    std::uint32_t version = 0;
    std::optional<Term> term = {};
    std::optional<Bytes> known = {};
  };

  virtual void start(Sealed call, const CallLimits& limits, Answer<Bytes> answer) = 0;
  /// Ends a call that has not started.
  virtual void refuse(Error why, Answer<Bytes> answer) = 0;
  [[nodiscard]] virtual Result<void> check_may_block(GroupId group) const = 0;

 private:
  [[nodiscard]] Result<Sealed> seal(const TypedCall& call) const;
};

[[nodiscard]] Error invalid_request(const RequestType& type, std::string_view why);
/// The error of a call that has taken effect, and whose answer the caller cannot read.
[[nodiscard]] Error unreadable_answer(const RequestType& type, const Error& why);

}  // namespace raftkit::detail
