// Readers for certificate, private key and CRL files.
#pragma once

#include <string>
#include <vector>

#include "raftkit/result.hpp"

#include "tls/handles.hpp"

namespace raftkit::tls {

// Each reader fails with invalid_option, naming the file and why it cannot be used.

/// Returns all certificates in a PEM file. The file must hold at least one.
[[nodiscard]] Result<std::vector<CertificatePtr>> read_certificates(const std::string& path);
[[nodiscard]] Result<KeyPtr> read_key(const std::string& path);
/// Returns the CRLs in a PEM or DER file.
[[nodiscard]] Result<std::vector<CrlPtr>> read_crls(const std::string& path);

/// Returns the reason for OpenSSL's latest failure and clears its error queue.
[[nodiscard]] std::string last_error();

}  // namespace raftkit::tls
