#include "gateway/paths.hpp"

#include <algorithm>
#include <array>

namespace kvstore {

namespace {

struct Route {
  std::string_view path;  // below the prefix
  std::string_view method;
};

constexpr std::array<std::string_view, 2> kPrefixes = {"/v3/", "/v3beta/"};

// All of etcd's, so that a client learns that a method is missing, and not that the path is wrong.
constexpr std::array kRoutes = {
    Route{"kv/range", "/etcdserverpb.KV/Range"},
    Route{"kv/put", "/etcdserverpb.KV/Put"},
    Route{"kv/deleterange", "/etcdserverpb.KV/DeleteRange"},
    Route{"kv/txn", "/etcdserverpb.KV/Txn"},
    Route{"kv/compaction", "/etcdserverpb.KV/Compact"},
    Route{"watch", "/etcdserverpb.Watch/Watch"},
    Route{"lease/grant", "/etcdserverpb.Lease/LeaseGrant"},
    Route{"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    Route{"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke"},
    Route{"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive"},
    Route{"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    Route{"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive"},
    Route{"lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    Route{"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases"},
    Route{"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    Route{"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    Route{"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    Route{"cluster/member/list", "/etcdserverpb.Cluster/MemberList"},
    Route{"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    Route{"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm"},
    Route{"maintenance/status", "/etcdserverpb.Maintenance/Status"},
    Route{"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    Route{"maintenance/hash", "/etcdserverpb.Maintenance/Hash"},
    Route{"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV"},
    Route{"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot"},
    Route{"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader"},
    Route{"maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    Route{"auth/status", "/etcdserverpb.Auth/AuthStatus"},
    Route{"auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    Route{"auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    Route{"auth/authenticate", "/etcdserverpb.Auth/Authenticate"},
    Route{"auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    Route{"auth/user/get", "/etcdserverpb.Auth/UserGet"},
    Route{"auth/user/list", "/etcdserverpb.Auth/UserList"},
    Route{"auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    Route{"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    Route{"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    Route{"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    Route{"auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    Route{"auth/role/get", "/etcdserverpb.Auth/RoleGet"},
    Route{"auth/role/list", "/etcdserverpb.Auth/RoleList"},
    Route{"auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    Route{"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    Route{"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    Route{"lock/lock", "/v3lockpb.Lock/Lock"},
    Route{"lock/unlock", "/v3lockpb.Lock/Unlock"},
    Route{"election/campaign", "/v3electionpb.Election/Campaign"},
    Route{"election/proclaim", "/v3electionpb.Election/Proclaim"},
    Route{"election/leader", "/v3electionpb.Election/Leader"},
    Route{"election/observe", "/v3electionpb.Election/Observe"},
    Route{"election/resign", "/v3electionpb.Election/Resign"},
};

/// Returns an empty string if `path` has none of the gateway's prefixes.
std::string_view prefix_of(std::string_view path) {
  const auto* const prefix =
      std::find_if(kPrefixes.begin(), kPrefixes.end(), [&](std::string_view each) {
        return path.starts_with(each);
      });
  return prefix == kPrefixes.end() ? std::string_view() : *prefix;
}

}  // namespace

bool is_gateway_path(std::string_view path) {
  return !prefix_of(path).empty();
}

std::string_view method_at(std::string_view path) {
  if (!is_gateway_path(path)) return {};
  path.remove_prefix(prefix_of(path).size());
  const auto* const route = std::find_if(
      kRoutes.begin(), kRoutes.end(), [&](const Route& each) { return each.path == path; });
  return route == kRoutes.end() ? std::string_view() : route->method;
}

}  // namespace kvstore
