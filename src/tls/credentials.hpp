// The OpenSSL contexts that are built from the files in TlsOptions.
#pragma once

#include <cstdint>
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

/// A certificate with its intermediate CAs, and its key.
struct KeyPair {
  CertificateRole role;
  std::string file;
  Certificates chain;
  KeyPtr key;
};

/// What can be reloaded by itself.
enum class Part : std::uint8_t { pairs, bundle, crls };
[[nodiscard]] std::vector<std::string> files_of(Part part, const TlsOptions& options);

/// The contents of the files. A copy shares them.
struct Material {
  using Pairs = std::vector<KeyPair>;

  /// Errors: invalid_option, naming the file.
  [[nodiscard]] Result<void> read(Part part, const TlsOptions& options);

  /// The server's comes first. Either may be missing.
  std::shared_ptr<const Pairs> pairs = std::make_shared<const Pairs>();
  std::shared_ptr<const Certificates> trusted = std::make_shared<const Certificates>();
  std::shared_ptr<const Crls> crls = std::make_shared<const Crls>();
};

/// Immutable. A connection keeps the credentials that it started with.
struct Credentials {
  boost::asio::ssl::context port;   ///< for incoming connections
  boost::asio::ssl::context calls;  ///< for outgoing connections
  std::shared_ptr<const Rules> rules;
  Material material;
  std::vector<Validity> validities = {};             ///< at most one for each role
  std::vector<std::string> weak_cipher_suites = {};  ///< the suites that were ignored
};

/// Errors: invalid_option, naming the file or the value.
[[nodiscard]] Result<std::shared_ptr<Credentials>> read_credentials(const TlsOptions& options);
/// Errors: the same.
[[nodiscard]] Result<std::shared_ptr<Credentials>> make_credentials(const TlsOptions& options,
                                                                    const Material& material);

}  // namespace raftkit::tls
