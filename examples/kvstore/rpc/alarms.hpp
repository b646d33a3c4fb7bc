// Alarms (NOSPACE and CORRUPT): listing, raising and clearing them.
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

/// Returns the replicated alarms, plus those that this member derives from the state of the disks
/// and from its own damage.
[[nodiscard]] mvcc::Alarms alarms_of(const ServiceContext& context);
/// Whether the CORRUPT alarm is raised for this member, or its node has withdrawn the state.
[[nodiscard]] bool is_named_corrupt(const ServiceContext& context);
/// Whether this member refuses puts for its full disk while the others take them. Its clients
/// should then move. If no member takes puts, they must stay, to read and to delete.
[[nodiscard]] bool is_full_unlike_quorum(const ServiceContext& context);

/// Proposes to raise or clear an alarm. Calls `done`, on any thread, whatever the outcome.
void propose_alarm(const ServiceContext& context,
                   etcdserverpb::AlarmRequest::AlarmAction action,
                   const mvcc::Alarm& alarm,
                   std::function<void()> done);

void serve_alarms(const ServiceContext& context, const std::shared_ptr<AlarmCall>& call);

/// Raises NOSPACE because this member's store has reached `used_bytes`, so that all members refuse
/// writes that need space. Calls `done`, on any thread, when the alarm is active or the proposal
/// has failed.
void raise_no_space(const ServiceContext& context,
                    std::uint64_t used_bytes,
                    std::function<void()> done);

/// Logs `no_space` if a quota has raised NOSPACE. A member calls this at its start, because the
/// alarm outlasts the restart that was meant to end it with a larger quota.
void report_no_space_alarm(const ServiceContext& context);

}  // namespace kvstore
