// The names in a certificate, matched by the rules of Go's crypto/x509, which are etcd's.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <openssl/x509.h>

namespace raftkit::tls {

[[nodiscard]] bool is_ip_address(const std::string& host);

/// Returns whether a subject alternative name matches `host`. An IP address matches IP entries
/// only. A host name matches DNS entries in any letter case and with or without a final dot. "*"
/// stands for the whole first label. The common name is never used.
[[nodiscard]] bool is_for(const X509& certificate, const std::string& host);

/// Returns the DNS names and IP addresses among the subject alternative names.
[[nodiscard]] std::vector<std::string> hosts_of(const X509& certificate);

/// Returns the subject's last common name (CN), or an empty string if it has none.
[[nodiscard]] std::string common_name_of(const X509& certificate);

/// The whole subject of a certificate that with_own_certificate() has generated.
inline constexpr std::string_view kGeneratedOrganisation = "raftkit";

/// Returns the subject as text for messages, such as "CN=etcd1".
[[nodiscard]] std::string subject_of(const X509& certificate);

}  // namespace raftkit::tls
