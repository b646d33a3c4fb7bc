// How a call that came as JSON fails.
#pragma once

#include <string>

#include "grpc/status.hpp"
#include "http/page.hpp"

namespace kvstore {

inline constexpr const char* kJsonType = "application/json";

/// What HTTP says for a code of gRPC's.
[[nodiscard]] boost::beast::http::status http_status(StatusCode code);
/// The answer to a call that has had none.
[[nodiscard]] HttpAnswer json_error(const Status& status);
/// The last line of an answer that consists of many.
[[nodiscard]] std::string json_error_line(const Status& status);

}  // namespace kvstore
