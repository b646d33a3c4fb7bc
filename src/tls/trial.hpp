// A handshake in memory, which shows whether certificates, keys and cipher suites work together.
#pragma once

#include <openssl/ssl.h>

#include "raftkit/result.hpp"

namespace raftkit::tls {

/// Each side presents its certificate and accepts any certificate.
/// Errors: invalid_option, with OpenSSL's reason.
[[nodiscard]] Result<void> try_handshake(SSL_CTX& port, SSL_CTX& calls);

}  // namespace raftkit::tls
