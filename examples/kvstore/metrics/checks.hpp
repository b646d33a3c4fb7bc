// The health checks behind /health, /livez and /readyz.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "rpc/service_context.hpp"

namespace kvstore {

/// Receives the reason for a failure, or an empty string on success. Called once, on any thread.
using CheckCallback = std::function<void(const std::string& failure)>;
using Check = std::function<void(const CheckCallback&)>;

// `context` must outlive the checks.

/// Passes if this member can read its store.
[[nodiscard]] Check serializable_read(const ServiceContext& context);
/// Passes if this member can also catch up with the cluster's commit index.
[[nodiscard]] Check linearizable_read(const ServiceContext& context);
/// Passes if the CORRUPT alarm is not raised for this member.
[[nodiscard]] Check data_corruption(const ServiceContext& context);
[[nodiscard]] Check non_learner(const ServiceContext& context);
/// Fails if this member's disk is full while other members take puts.
[[nodiscard]] Check disk_space(const ServiceContext& context);

/// Returns `check` with the timeout `limit`. `io` must outlive the result.
[[nodiscard]] Check within(std::chrono::milliseconds limit,
                           boost::asio::io_context& io,
                           Check check);

}  // namespace kvstore
