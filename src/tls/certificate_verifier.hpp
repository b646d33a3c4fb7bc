// Verification of the other side's certificate chain: OpenSSL's checks, adjusted to those of etcd.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tls/handles.hpp"

namespace raftkit::tls {

/// What a certificate must satisfy beyond OpenSSL's checks. Immutable.
struct Rules {
  std::vector<std::string> allowed_cns;
  std::vector<std::string> allowed_hostnames;
  std::vector<CrlPtr> crls;
};

/// By name and signature. Key identifiers do not count: many certificates have none, and a CA that
/// was renewed with the same key may have other ones than its certificates name.
[[nodiscard]] bool is_issued_by(X509& certificate, const X509& issuer);

/// Verifies the certificates of one connection. Owner: the connection.
class CertificateVerifier {
 public:
  explicit CertificateVerifier(std::shared_ptr<const Rules> rules) : rules_(std::move(rules)) {}

  /// The other side is the server `host`. Without this call it is a client.
  void expect_server(std::string host) { server_ = std::move(host); }

  /// is_issued_by() while OpenSSL builds the chain, with a limit on the CPU time that one
  /// connection can cause. An expired `issuer` gives way to a renewed one among the `shown`.
  [[nodiscard]] bool check_issuer(X509& certificate,
                                  const X509& issuer,
                                  const STACK_OF(X509) * shown);
  /// OpenSSL calls it for each error that it finds, and with `is_good` for each certificate that
  /// has passed, from the CA down.
  [[nodiscard]] bool verify(bool is_good, X509_STORE_CTX* store);
  [[nodiscard]] const std::string& why_refused() const { return why_; }

 private:
  /// As in Go.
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
