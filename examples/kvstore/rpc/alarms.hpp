// What clients are told is wrong with members.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "mvcc/alarms.hpp"
#include "rpc/service_context.hpp"
#include "rpc/unary_call.hpp"

namespace kvstore {

using AlarmCall = UnaryCall<etcdserverpb::AlarmRequest, etcdserverpb::AlarmResponse>;

/// The member ID of a CORRUPT alarm when no majority tells which member's data are wrong.
inline constexpr std::uint64_t kNoMemberNamed = 0;

/// The alarms in the log, and NOSPACE while this member's log is full.
[[nodiscard]] mvcc::Alarms alarms_of(const ServiceContext& context);
/// Whether the alarm CORRUPT names this member.
[[nodiscard]] bool is_named_corrupt(const ServiceContext& context);

/// Raises or ends an alarm through the log. Calls `done`, on any thread, whatever the outcome.
void propose_alarm(const ServiceContext& context,
                   etcdserverpb::AlarmRequest::AlarmAction action,
                   const mvcc::Alarm& alarm,
                   std::function<void()> done);

void serve_alarms(const ServiceContext& context, const std::shared_ptr<AlarmCall>& call);

/// Has all members refuse what takes space, for this one has `used_bytes`. Calls `done`, on any
/// thread, when they do, or if that cannot be had now.
void raise_no_space(const ServiceContext& context,
                    std::uint64_t used_bytes,
                    std::function<void()> done);

}  // namespace kvstore
