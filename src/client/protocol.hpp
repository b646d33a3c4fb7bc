// The messages of client.proto.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/sessions.hpp"

#include "base/records.hpp"
#include "sessions/encoding.hpp"

namespace raftkit::client {

inline constexpr std::string_view kCallsPath = "/raftkit/v1/calls";
inline constexpr std::string_view kProtobufType = "application/x-protobuf";

inline constexpr std::size_t kMostCalls = 1'024;
inline constexpr std::size_t kMostRequests = 512;
inline constexpr std::chrono::milliseconds kUsualTimeout{3'000};
inline constexpr std::chrono::milliseconds kLongestCall{30'000};
inline constexpr int kMostOpeningsAtOnce = 4'096;
inline constexpr std::chrono::milliseconds kTimePerOpening{10};
/// A host leaves further results out of one response.
inline constexpr std::size_t kEnoughResponseBytes = std::size_t{4} << 20;
inline constexpr SessionOptions kClientSession{.max_unanswered = 1'024,
                                               .max_answer_bytes = std::uint64_t{4} << 20,
                                               .max_sessions = sessions::kMostClientSessions};

struct Request {
  std::uint32_t number = 0;
  std::string body = {};
  std::uint32_t version = 0;

  static auto fields(auto& self) { return std::tie(self.number, self.body, self.version); }
};

struct Call {
  enum class Kind : std::uint32_t { unset, open, command, query, watch };

  Kind kind = Kind::unset;
  std::optional<GroupId> group = {};
  std::vector<Request> requests = {};
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t first_unanswered = 0;
  Bytes known = {};
  std::uint32_t timeout_ms = 0;
  std::optional<std::uint32_t> reader_version = {};

  static auto fields(auto& self) {
    return std::tie(self.kind,
                    self.group,
                    self.requests,
                    self.session,
                    self.sequence,
                    self.first_unanswered,
                    self.known,
                    self.timeout_ms,
                    self.reader_version);
  }
};

struct Calls {
  ClusterId cluster = {};
  std::vector<Call> calls = {};
  bool wants_hosts = false;

  static auto fields(auto& self) { return std::tie(self.cluster, self.calls, self.wants_hosts); }
};

struct Answer {
  Errc error = {};
  std::string message = {};
  bool may_retry = false;
  std::optional<GroupId> group = {};
  std::vector<std::string> results = {};
  std::uint64_t session = 0;
  std::string leader = {};
  Index index = {};

  static auto fields(auto& self) {
    return std::tie(self.error,
                    self.message,
                    self.may_retry,
                    self.group,
                    self.results,
                    self.session,
                    self.leader,
                    self.index);
  }
};

struct Answers {
  ClusterId cluster = {};
  std::vector<Answer> answers = {};
  std::vector<std::string> hosts = {};
  GroupId first_group = {};
  std::uint64_t groups = 0;
  std::uint64_t max_command_bytes = 0;
  std::map<std::uint32_t, std::string> layouts = {};

  static auto fields(auto& self) {
    return std::tie(self.cluster,
                    self.answers,
                    self.hosts,
                    self.first_group,
                    self.groups,
                    self.max_command_bytes,
                    self.layouts);
  }
};

}  // namespace raftkit::client
