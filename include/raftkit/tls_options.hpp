// Which certificates one side of an encrypted connection shows, and which it takes.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit {

enum class TlsVersion : std::uint8_t { tls_1_2, tls_1_3 };

enum class CertificateRole : std::uint8_t {
  server,  ///< that of TlsOptions::cert_file
  client,  ///< that of TlsOptions::client_cert_file
  ca,      ///< of the CAs that these depend on, the one that expires first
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

  virtual void set_expiry(CertificateRole role, std::chrono::sys_seconds not_after) = 0;
};

/// All files are PEM; a CRL may also be DER. They are read again when they have changed. If they
/// cannot be used then, the previous ones stay in use, and reading is tried again.
struct TlsOptions {
  /// The certificate, and its intermediate CAs.
  std::string cert_file;
  std::string key_file;
  /// For connections that this side opens; empty: the same.
  std::string client_cert_file;
  std::string client_key_file;

  /// Trusted CA bundle; empty: the CAs that the system trusts. A port that
  /// has it asks every caller for a certificate, as etcd does.
  std::string trusted_ca_file;
  /// Every caller needs a certificate.
  bool client_cert_auth = false;
  /// CRLs: the certificates that they list are refused.
  std::string crl_file;
  /// If not empty, the other side's certificate must have one of these common names,
  std::vector<std::string> allowed_cns;
  /// or be valid for one of these hosts.
  std::vector<std::string> allowed_hostnames;
  /// Takes any certificate of a server: those that it has made for itself prove nothing.
  bool trusts_any_server = false;

  /// What connections that this side opens offer to speak, e.g. "h2"; empty: that is not settled.
  std::string protocol;

  /// By their IANA names; empty: those with forward secrecy and authenticated encryption.
  std::vector<std::string> cipher_suites;
  TlsVersion min_version = TlsVersion::tls_1_2;
  TlsVersion max_version = TlsVersion::tls_1_3;

  /// May be null.
  std::shared_ptr<ExpirySink> expiry_sink;

  friend bool operator==(const TlsOptions&, const TlsOptions&) = default;
};

/// Options with a certificate that this side makes for itself, in cert.pem and key.pem of
/// `directory`. It is kept for later starts until it has run out. Connections are encrypted with
/// it, but the other side cannot tell who made it. `options` may have everything but certificates.
/// Errors: io_error, naming the file.
[[nodiscard]] Result<TlsOptions> with_own_certificate(TlsOptions options,
                                                      const std::string& directory,
                                                      std::span<const std::string> hosts,
                                                      std::uint64_t years);

}  // namespace raftkit
