// Reading the key files that --auth-token names. All errors are invalid_option. They name the file
// and never quote its content.
#pragma once

#include <string>
#include <string_view>

#include "raftkit/result.hpp"

#include "auth/credentials/openssl.hpp"

namespace kvstore::auth {

struct KeyFile {
  std::string name;  ///< How messages refer to the file, such as "priv-key=jwt.pem".
  std::string content;
};

/// `option` is "priv-key" or "pub-key". Fails if the file is unreadable, empty or too large.
[[nodiscard]] raftkit::Result<KeyFile> read_key_file(std::string_view option,
                                                     const std::string& path);

/// Returns the first private key in PEM, which may be in the form PKCS #1, PKCS #8 or SEC 1.
/// An encrypted key is an error, so OpenSSL never prompts for a passphrase.
[[nodiscard]] raftkit::Result<KeyPtr> parse_private_key(const KeyFile& file);
/// Returns the first public key in PEM, which may be a SubjectPublicKeyInfo, a key in the form
/// PKCS #1, or a certificate.
[[nodiscard]] raftkit::Result<KeyPtr> parse_public_key(const KeyFile& file);

}  // namespace kvstore::auth
