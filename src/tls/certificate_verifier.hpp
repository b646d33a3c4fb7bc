// The verifier of the other side's certificate chain: OpenSSL's checks, adjusted to match etcd's.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tls/handles.hpp"

namespace raftkit::tls {

/// The requirements on a certificate beyond OpenSSL's checks. Immutable.
struct Rules {
  std::vector<std::string> allowed_cns;
  std::vector<std::string> allowed_hostnames;
  std::shared_ptr<const Crls> crls = std::make_shared<const Crls>();
  /// It is empty if the system's CAs count.
  std::shared_ptr<const Certificates> trusted = std::make_shared<const Certificates>();

  /// It compares the issuer and the serial number, however old a CRL is.
  [[nodiscard]] bool revoke(X509& certificate) const;
};

/// Compares the issuer name and verifies the signature. Key identifiers are ignored: many
/// certificates have none, and a CA that was renewed with the same key may have a different one.
[[nodiscard]] bool is_issued_by(X509& certificate, const X509& issuer);

/// Says whether an expired CA of a bundle counts.
enum class Dates : std::uint8_t { ignored, checked };
/// Returns whether the chain's first certificate leads to the bundle through the others.
[[nodiscard]] bool is_anchored_in(const Certificates& chain,
                                  const Certificates& bundle,
                                  Dates dates);

/// Verifies the certificates of one connection. Owner: the connection.
class CertificateVerifier {
 public:
  explicit CertificateVerifier(std::shared_ptr<const Rules> rules) : rules_(std::move(rules)) {}

  /// Verifies the other side as the server `host`. Without this call it is verified as a client.
  void expect_server(std::string host) { server_ = std::move(host); }

  /// Applies is_issued_by() while OpenSSL builds the chain, and limits the CPU time that one
  /// connection can consume. An expired `issuer` is skipped if the certificates that the other side
  /// presented (`shown`) include a renewed one.
  [[nodiscard]] bool check_issuer(X509& certificate,
                                  const X509& issuer,
                                  const STACK_OF(X509) * shown);
  /// OpenSSL's verify callback. OpenSSL calls it for each error, and with `is_good` set for each
  /// certificate that has passed, from the CA down. Returns whether the handshake may continue.
  [[nodiscard]] bool verify(bool is_good, X509_STORE_CTX* store);
  [[nodiscard]] const std::string& why_refused() const { return why_; }

 private:
  /// The same limit as in Go's crypto/x509.
  static constexpr int kMaxSignatureChecks = 100;

  struct Rejection {
    int code;  ///< X509_V_ERR_..., which selects the alert
    std::string text;
  };

  [[nodiscard]] std::optional<Rejection> check_any(X509& certificate) const;
  [[nodiscard]] std::optional<Rejection> check_leaf(const X509& certificate) const;
  [[nodiscard]] bool is_allowed(const X509& certificate) const;

  std::shared_ptr<const Rules> rules_;
  std::optional<std::string> server_;
  int signature_checks_ = 0;
  std::string why_;
};

}  // namespace raftkit::tls
