// What can be asked of a member to see how it is.
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include <boost/asio/io_context.hpp>

#include "rpc/service_context.hpp"

namespace kvstore {

/// Gets what is wrong, or nothing; once, on any thread.
using CheckCallback = std::function<void(const std::string& failure)>;
using Check = std::function<void(const CheckCallback&)>;

// `context` must outlive them.

/// This member can read its store.
[[nodiscard]] Check serializable_read(const ServiceContext& context);
/// It can also catch up with the cluster.
[[nodiscard]] Check linearizable_read(const ServiceContext& context);
/// The alarm CORRUPT does not name this member.
[[nodiscard]] Check data_corruption(const ServiceContext& context);
[[nodiscard]] Check non_learner(const ServiceContext& context);

/// Fails after `limit`. `io` must outlive it.
[[nodiscard]] Check within(std::chrono::milliseconds limit,
                           boost::asio::io_context& io,
                           Check check);

}  // namespace kvstore
