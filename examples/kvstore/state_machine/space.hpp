// Size estimates of commands for the storage quota, and the handling of alarms such as NOSPACE.
#pragma once

#include <cstddef>

#include "mvcc/view.hpp"
#include "proto/kvstore.pb.h"

namespace kvstore {

/// Returns etcd's upper estimate of the bytes that a request adds to the store, or 0 if it adds
/// nothing.
[[nodiscard]] std::size_t space_of(const etcdserverpb::PutRequest& request);
[[nodiscard]] std::size_t space_of(const etcdserverpb::TxnRequest& request);
inline constexpr std::size_t kSpaceOfLease = 64;

/// Returns true if some member has the NOSPACE alarm and `command` would add data to the store.
[[nodiscard]] bool is_out_of_space(const mvcc::View::Position& position, const Command& command);

/// Raises or clears an alarm. The response lists the alarm, unless the request clears one that was
/// not raised.
[[nodiscard]] etcdserverpb::AlarmResponse change_alarms(mvcc::Alarms& alarms,
                                                        const etcdserverpb::AlarmRequest& request);

/// Whether `command` may put a key or grant a lease.
[[nodiscard]] bool takes_space(const Command& command);

}  // namespace kvstore
