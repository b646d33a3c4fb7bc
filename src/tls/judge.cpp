#include "tls/judge.hpp"

#include <algorithm>

#include <openssl/x509v3.h>

namespace raftkit::tls {

bool is_for(X509& certificate, const std::string& host) {
  if (X509_check_ip_asc(&certificate, host.c_str(), 0) == 1) return true;
  // As in Go: names stand among the alternative names, or do not count.
  return X509_check_host(&certificate,
                         host.data(),
                         host.size(),
                         X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                         nullptr) == 1;
}

std::string subject_of(X509& certificate) {
  const BioPtr text(BIO_new(BIO_s_mem()));
  if (text == nullptr) return "?";
  X509_NAME_print_ex(text.get(), X509_get_subject_name(&certificate), 0, XN_FLAG_RFC2253);
  char* data = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &data);
  return size <= 0 ? "without a name" : std::string(data, static_cast<std::size_t>(size));
}

namespace {

std::string common_name_of(X509& certificate) {
  X509_NAME* name = X509_get_subject_name(&certificate);
  const int at = X509_NAME_get_index_by_NID(name, NID_commonName, -1);
  if (at < 0) return {};
  unsigned char* text = nullptr;
  const int size =
      ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
  if (size < 0) return {};
  std::string common_name(text, text + size);
  OPENSSL_free(text);
  return common_name;
}

}  // namespace

bool Judge::takes(bool is_good, X509_STORE_CTX* store) {
  X509* const certificate = X509_STORE_CTX_get_current_cert(store);
  if (is_good && certificate != nullptr) {
    const bool is_its_own = X509_STORE_CTX_get_error_depth(store) == 0;
    if (is_withdrawn(*certificate)) {
      X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED);
    } else if (is_its_own && !is_allowed(*certificate)) {
      X509_STORE_CTX_set_error(store, X509_V_ERR_APPLICATION_VERIFICATION);
    } else {
      return true;
    }
  }
  const int error = X509_STORE_CTX_get_error(store);
  why_ = "its certificate " +
         (certificate == nullptr ? "" : "(" + subject_of(*certificate) + ") ") + "is refused: " +
         (error == X509_V_ERR_APPLICATION_VERIFICATION ? "its name is not one that is allowed"
                                                       : X509_verify_cert_error_string(error));
  return false;
}

/// By issuer and serial number, however old the list is: a list that has run out is better than
/// none.
bool Judge::is_withdrawn(X509& certificate) const {
  return std::any_of(rules_->withdrawn.begin(), rules_->withdrawn.end(), [&](const CrlPtr& list) {
    if (X509_NAME_cmp(X509_CRL_get_issuer(list.get()), X509_get_issuer_name(&certificate)) != 0)
      return false;
    X509_REVOKED* entry = nullptr;
    return X509_CRL_get0_by_cert(list.get(), &entry, &certificate) == 1;
  });
}

bool Judge::is_allowed(X509& certificate) const {
  const auto& names = rules_->allowed_cns;
  const auto& hosts = rules_->allowed_hostnames;
  if (names.empty() && hosts.empty()) return true;
  return std::find(names.begin(), names.end(), common_name_of(certificate)) != names.end() ||
         std::any_of(hosts.begin(), hosts.end(), [&](const std::string& host) {
           return is_for(certificate, host);
         });
}

}  // namespace raftkit::tls
