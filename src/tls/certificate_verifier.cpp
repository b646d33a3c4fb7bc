#include "tls/certificate_verifier.hpp"

#include <algorithm>
#include <cstdint>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/text/text.hpp"
#include "tls/names.hpp"

namespace raftkit::tls {

namespace {

bool names_as_issuer(const X509& certificate, const X509& issuer) {
  return X509_NAME_cmp(X509_get_issuer_name(&certificate), X509_get_subject_name(&issuer)) == 0;
}

bool has_expired(const X509& certificate) {
  return X509_cmp_current_time(X509_get0_notAfter(&certificate)) < 0;
}

/// OpenSSL prefers an issuer from the CA bundle, even an expired one, and tries no other.
bool is_renewed_in(const STACK_OF(X509) * shown, const X509& issuer) {
  if (!has_expired(issuer)) return false;
  for (int i = 0; i < sk_X509_num(shown); ++i) {
    const X509* const other = sk_X509_value(shown, i);
    if (X509_subject_name_cmp(other, &issuer) == 0 && !has_expired(*other) &&
        ASN1_STRING_cmp(X509_get0_pubkey_bitstr(other), X509_get0_pubkey_bitstr(&issuer)) == 0)
      return true;
  }
  return false;
}

/// OpenSSL takes a certificate that has the subject of its CA and no key identifier for a
/// self-signed one, and ends the chain there. This appends the trusted CA that signed it. OpenSSL
/// runs all its other checks afterwards, on the longer chain.
bool append_ca_of_same_name(X509_STORE_CTX* store) {
  const int error = X509_STORE_CTX_get_error(store);
  if (error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
      error != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN)
    return false;
  X509* issuer = nullptr;
  if (X509_STORE_CTX_get1_issuer(&issuer, store, X509_STORE_CTX_get_current_cert(store)) != 1)
    return false;
  const CertificatePtr owner(issuer);
  if (X509_add_cert(X509_STORE_CTX_get0_chain(store), issuer, X509_ADD_FLAG_UP_REF) != 1)
    return false;
  X509_STORE_CTX_set_error(store, X509_V_OK);
  return true;
}

}  // namespace

bool Rules::revoke(X509& certificate) const {
  return std::ranges::any_of(*crls, [&](const CrlPtr& crl) {
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(crl.get(), &entry, &certificate) == 1;
  });
}

bool is_issued_by(X509& certificate, const X509& issuer) {
  if (!names_as_issuer(certificate, issuer)) return false;
  // A signature that does not match is no error of the connection.
  ERR_set_mark();
  const bool is_signed = X509_verify(&certificate, X509_get0_pubkey(&issuer)) == 1;
  ERR_pop_to_mark();
  return is_signed;
}

bool is_anchored_in(const Certificates& chain, const Certificates& bundle, Dates dates) {
  X509* current = chain.front().get();
  for (std::size_t step = 0; step < chain.size(); ++step) {
    const auto issues = [&current](const CertificatePtr& ca) {
      return is_issued_by(*current, *ca);
    };
    const auto anchors = [&](const CertificatePtr& ca) {
      return (dates == Dates::ignored || !has_expired(*ca)) &&
             (X509_cmp(current, ca.get()) == 0 || issues(ca));
    };
    if (std::ranges::any_of(bundle, anchors)) return true;
    const auto issuer = std::find_if(std::next(chain.begin()), chain.end(), issues);
    if (issuer == chain.end()) return false;
    current = issuer->get();
  }
  return false;
}

bool CertificateVerifier::check_issuer(X509& certificate,
                                       const X509& issuer,
                                       const STACK_OF(X509) * shown) {
  return names_as_issuer(certificate, issuer) && !is_renewed_in(shown, issuer) &&
         ++signature_checks_ <= kMaxSignatureChecks && is_issued_by(certificate, issuer);
}

bool CertificateVerifier::verify(bool is_good, X509_STORE_CTX* store) {
  if (!is_good && append_ca_of_same_name(store)) return true;
  X509* const certificate = X509_STORE_CTX_get_current_cert(store);
  std::optional<Rejection> rejection;
  if (!is_good || certificate == nullptr) {
    const int error = X509_STORE_CTX_get_error(store);
    rejection = {error, X509_verify_cert_error_string(error)};
  } else {
    rejection = check_any(*certificate);
    if (!rejection && X509_STORE_CTX_get_error_depth(store) == 0)
      rejection = check_leaf(*certificate);
  }
  if (!rejection) return true;
  X509_STORE_CTX_set_error(store, rejection->code);
  why_ = "its certificate " +
         (certificate == nullptr ? "" : "(" + subject_of(*certificate) + ") ") +
         "is refused: " + rejection->text;
  return false;
}

std::optional<CertificateVerifier::Rejection> CertificateVerifier::check_any(
    X509& certificate) const {
  if (rules_->revoke(certificate)) return Rejection{X509_V_ERR_CERT_REVOKED, "certificate revoked"};
  // As in Go, the extended key usage counts and the key usage does not. Without the extension all
  // bits are set.
  const std::uint32_t wanted = server_ ? XKU_SSL_SERVER : XKU_SSL_CLIENT;
  if ((X509_get_extended_key_usage(&certificate) & (wanted | XKU_ANYEKU)) != 0) return std::nullopt;
  return Rejection{X509_V_ERR_INVALID_PURPOSE,
                   std::string("unsuitable certificate purpose: its extended key usage lacks ") +
                       (server_ ? "serverAuth" : "clientAuth")};
}

std::optional<CertificateVerifier::Rejection> CertificateVerifier::check_leaf(
    const X509& certificate) const {
  if (server_ && !is_for(certificate, *server_)) {
    const int code =
        is_ip_address(*server_) ? X509_V_ERR_IP_ADDRESS_MISMATCH : X509_V_ERR_HOSTNAME_MISMATCH;
    return Rejection{code,
                     std::string(X509_verify_cert_error_string(code)) +
                         ": its subject alternative names are " +
                         config::quoted(config::join(hosts_of(certificate))) + ", not " + *server_};
  }
  if (is_allowed(certificate)) return std::nullopt;
  return Rejection{X509_V_ERR_APPLICATION_VERIFICATION,
                   "its name is not among the allowed common names (CN) or hostnames"};
}

bool CertificateVerifier::is_allowed(const X509& certificate) const {
  const auto& names = rules_->allowed_cns;
  const auto& hosts = rules_->allowed_hostnames;
  if (names.empty() && hosts.empty()) return true;
  return std::ranges::contains(names, common_name_of(certificate)) ||
         std::any_of(hosts.begin(), hosts.end(), [&](const std::string& host) {
           return is_for(certificate, host);
         });
}

}  // namespace raftkit::tls
