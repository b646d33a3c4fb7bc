// TLS options: certificates, trusted CAs, CRLs, protocol versions and cipher suites.
//
// Tier: extend.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit {

/// A version of the TLS protocol.
enum class TlsVersion : std::uint8_t {
  tls_1_2,  ///< TLS 1.2.
  tls_1_3   ///< TLS 1.3.
};

/// The certificate to which an expiry date belongs.
enum class CertificateRole : std::uint8_t {
  /// The certificate in TlsOptions::cert_file.
  server,
  /// The certificate in TlsOptions::client_cert_file.
  client,
  /// The first to expire among the CA certificates that the server and client certificates depend
  /// on.
  ca,
};

/// Receives the expiry dates of the certificates in use, each time they have been read; see
/// certificate_metrics.hpp. Thread-safe. Must not block.
class ExpirySink {
 public:
  ExpirySink() = default;
  virtual ~ExpirySink() = default;
  ExpirySink(const ExpirySink&) = delete;
  ExpirySink& operator=(const ExpirySink&) = delete;
  ExpirySink(ExpirySink&&) = delete;
  ExpirySink& operator=(ExpirySink&&) = delete;

  /// Reports that the certificate of `role` expires at `not_after`.
  virtual void set_expiry(CertificateRole role, std::chrono::sys_seconds not_after) = 0;
};

/// The TLS settings of one endpoint. All files are PEM, but a CRL may also be DER. The key pairs,
/// the CA bundle and the CRLs are each reloaded when their files change, and together if they share
/// a file. If new files are unusable, the previous ones stay in use and the reload is retried.
struct TlsOptions {
  /// The certificate, followed by its intermediate CA certificates.
  std::string cert_file;
  /// The private key of the certificate in `cert_file`.
  std::string key_file;
  /// The certificate for outgoing connections. If it is empty, they use `cert_file` and `key_file`.
  std::string client_cert_file;
  /// The private key of the certificate in `client_cert_file`.
  std::string client_key_file;

  /// The trusted CA bundle. If empty, the system's CAs are trusted. If it is set, a listening port
  /// asks every client for a certificate, as etcd does.
  std::string trusted_ca_file;
  /// Requires a certificate from every client.
  bool client_cert_auth = false;
  /// Certificate revocation lists (CRLs). The certificates that they list are refused.
  std::string crl_file;
  /// If this is not empty, the other side's certificate must have one of these common names (CNs).
  /// A match in `allowed_hostnames` is accepted instead.
  std::vector<std::string> allowed_cns;
  /// If this is not empty, the other side's certificate must be valid for one of these hosts. A
  /// match in `allowed_cns` is accepted instead.
  std::vector<std::string> allowed_hostnames;
  /// Skips the verification of server certificates, as self-signed certificates require.
  bool trusts_any_server = false;

  /// The ALPN protocol that outgoing connections offer, such as "h2". If empty, they offer none.
  std::string protocol;

  /// Cipher suites by their IANA names. If empty, the suites with forward secrecy and authenticated
  /// encryption are used.
  std::vector<std::string> cipher_suites;
  /// The oldest TLS version that a connection may use.
  TlsVersion min_version = TlsVersion::tls_1_2;
  /// The newest TLS version that a connection may use.
  TlsVersion max_version = TlsVersion::tls_1_3;

  /// Receives the expiry dates of the certificates. It may be null.
  std::shared_ptr<ExpirySink> expiry_sink;
  /// Keeps the CA bundle at a reload if the new one would no longer trust this side's certificate.
  /// raftkit sets it for the peer port, where all members are likely to get the same bundle.
  bool must_trust_itself = false;

  friend bool operator==(const TlsOptions&, const TlsOptions&) = default;
};

/// Returns `options` with a self-signed certificate, which is stored as cert.pem and key.pem in
/// `directory`. Later starts reuse the certificate until it expires. It encrypts connections but
/// does not authenticate this side. `options` may set anything except certificates.
/// Errors: io_error, whose message names the file.
[[nodiscard]] Result<TlsOptions> with_own_certificate(TlsOptions options,
                                                      const std::string& directory,
                                                      std::span<const std::string> hosts,
                                                      std::uint64_t years);

}  // namespace raftkit
