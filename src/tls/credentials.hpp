// The OpenSSL contexts that are built from the files in TlsOptions.
#pragma once

#include <memory>
#include <string>
#include <utility>  // before Asio: Boost 1.74 forgets it
#include <vector>

#include <boost/asio/ssl/context.hpp>

#include "raftkit/result.hpp"
#include "raftkit/tls_options.hpp"

#include "tls/certificate_verifier.hpp"
#include "tls/expiry.hpp"

namespace raftkit::tls {

/// Immutable. A connection keeps the credentials that it started with.
struct Credentials {
  boost::asio::ssl::context port;   ///< for incoming connections
  boost::asio::ssl::context calls;  ///< for outgoing connections
  std::shared_ptr<const Rules> rules;
  std::vector<Validity> validities = {};             ///< at most one for each role
  std::vector<std::string> weak_cipher_suites = {};  ///< the suites that were ignored
};

/// Errors: invalid_option, naming the file or the value.
[[nodiscard]] Result<std::shared_ptr<Credentials>> read_credentials(const TlsOptions& options);

}  // namespace raftkit::tls
