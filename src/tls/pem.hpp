// Certificates and keys out of files.
#pragma once

#include <string>
#include <vector>

#include "raftkit/result.hpp"

#include "tls/handles.hpp"

namespace raftkit::tls {

// Errors of all: invalid_option, naming the file, and why it cannot be used.

/// All that the file has, at least one.
[[nodiscard]] Result<std::vector<CertificatePtr>> read_certificates(const std::string& path);
[[nodiscard]] Result<KeyPtr> read_key(const std::string& path);
/// In PEM or DER.
[[nodiscard]] Result<std::vector<CrlPtr>> read_crls(const std::string& path);

/// Why OpenSSL has just failed; its list of errors is empty then.
[[nodiscard]] std::string last_error();

}  // namespace raftkit::tls
