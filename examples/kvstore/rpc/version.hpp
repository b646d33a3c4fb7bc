// Version numbers of etcd, as kvstore reports them and as clients name them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvstore {

/// "3.5.0" for "3.5" and "3.5.24": etcd's cluster version has no patch number. Empty if `version`
/// is not two or three numbers with dots between them.
[[nodiscard]] std::optional<std::string> cluster_version_of(std::string_view version);

/// Returns the body of /version for a member that reports `version`.
[[nodiscard]] std::string version_json(const std::string& version);

/// The cluster version that kvstore 0.2.0 reports, which Status names while the level is held.
inline constexpr std::string_view kPreviousClusterVersion = "3.4.0";

/// Returns the storage version that belongs to `version`. It is empty before 3.6, which had none.
[[nodiscard]] std::string storage_version_of(const std::string& version);

}  // namespace kvstore
