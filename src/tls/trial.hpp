// A handshake in memory, which shows whether certificates, keys and cipher suites work together.
#pragma once

#include <openssl/ssl.h>

#include "raftkit/result.hpp"

#include "tls/credentials.hpp"

namespace raftkit::tls {

/// Each side presents its certificate and accepts any certificate.
/// Errors: invalid_option, with OpenSSL's reason.
[[nodiscard]] Result<void> try_handshake(SSL_CTX& port, SSL_CTX& calls);

/// Each side verifies the other, as a peer with the same settings would that calls `host`.
/// Errors: invalid_option, with the reason for the refusal.
[[nodiscard]] Result<void> try_as_peer(const Credentials& own, const std::string& host);

}  // namespace raftkit::tls
