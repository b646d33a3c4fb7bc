// The checks of the peer port's addresses and certificates before a start.
#pragma once

#include "raftkit/config_member.hpp"
#include "raftkit/result.hpp"
#include "raftkit/tls_options.hpp"

namespace raftkit::assembly {

/// Checks that the listen URLs can be bound and the TLS files can be read. It writes nothing, so a
/// first start that fails here can be repeated with other options. Errors: address_unavailable ·
/// those of Tls::open().
[[nodiscard]] Result<void> check_peer_port(const config::MemberOptions& options);

/// Returns the TLS options of the peer port. With --peer-auto-tls it creates the certificate in the
/// data directory, as etcd does, so the caller must hold the directory's lock.
[[nodiscard]] Result<TlsOptions> prepare_peer_tls(const config::MemberOptions& options);

}  // namespace raftkit::assembly
