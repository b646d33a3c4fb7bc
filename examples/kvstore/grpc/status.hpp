// gRPC's status codes, and the status with which a call finishes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvstore {

/// The numbers are gRPC's.
enum class StatusCode : std::uint8_t {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  data_loss = 15,
  unauthenticated = 16,
};

/// By their numbers, as Go's gRPC library writes them.
inline constexpr std::array<std::string_view, 17> kStatusCodeNames = {"OK",
                                                                      "Canceled",
                                                                      "Unknown",
                                                                      "InvalidArgument",
                                                                      "DeadlineExceeded",
                                                                      "NotFound",
                                                                      "AlreadyExists",
                                                                      "PermissionDenied",
                                                                      "ResourceExhausted",
                                                                      "FailedPrecondition",
                                                                      "Aborted",
                                                                      "OutOfRange",
                                                                      "Unimplemented",
                                                                      "Internal",
                                                                      "Unavailable",
                                                                      "DataLoss",
                                                                      "Unauthenticated"};

[[nodiscard]] constexpr std::string_view name_of(StatusCode code) {
  return kStatusCodeNames.at(static_cast<std::size_t>(code));
}

struct Status {
  StatusCode code = StatusCode::ok;
  std::string text = {};

  [[nodiscard]] bool is_ok() const { return code == StatusCode::ok; }
  friend bool operator==(const Status&, const Status&) = default;
};

}  // namespace kvstore
