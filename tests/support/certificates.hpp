// Certificates, keys and CRLs with any content, for tests of TLS.
#pragma once

#include <chrono>
#include <fstream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>

#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "raftkit/tls_options.hpp"

#include "base/text/text.hpp"
#include "support/temporary_directory.hpp"
#include "tls/handles.hpp"

namespace raftkit::test {

/// A certificate and its key.
struct Issued {
  std::shared_ptr<X509> certificate;
  std::shared_ptr<EVP_PKEY> key;
};

/// By default without any extension, so also without key identifiers.
struct CertificateForm {
  std::string subject = "CN=leaf";                     ///< with commas between its parts
  std::map<std::string, std::string> extensions = {};  ///< as in openssl.cnf
  std::chrono::hours from{-1};                         ///< from now
  std::chrono::hours until{24 * 365};
  std::shared_ptr<EVP_PKEY> key = nullptr;  ///< null: a new one on P-256
  const EVP_MD* digest = EVP_sha256();
};

enum class Encoding : std::uint8_t { pem, der };

template <class Write>
std::string written_by(const Write& write) {
  const tls::BioPtr text(BIO_new(BIO_s_mem()));
  if (write(text.get()) != 1) throw std::runtime_error("OpenSSL cannot write it");
  char* data = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &data);
  return {data, static_cast<std::size_t>(size)};
}

inline std::string certificate_text(const Issued& issued) {
  return written_by([&](BIO* to) { return PEM_write_bio_X509(to, issued.certificate.get()); });
}

inline std::string key_text(const Issued& issued) {
  return written_by([&](BIO* to) {
    return PEM_write_bio_PrivateKey(to, issued.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  });
}

/// A CRL of `ca` that lists the serial number of `revoked`.
inline std::string crl_text(const Issued& ca, const Issued& revoked, Encoding encoding) {
  const tls::CrlPtr crl(X509_CRL_new());
  ASN1_TIME* const date = X509_getm_notBefore(ca.certificate.get());
  X509_CRL_set_issuer_name(crl.get(), X509_get_subject_name(ca.certificate.get()));
  X509_CRL_set1_lastUpdate(crl.get(), date);
  X509_REVOKED* const entry = X509_REVOKED_new();
  X509_REVOKED_set_serialNumber(entry, X509_get_serialNumber(revoked.certificate.get()));
  X509_REVOKED_set_revocationDate(entry, date);
  X509_CRL_add0_revoked(crl.get(), entry);
  X509_CRL_sign(crl.get(), ca.key.get(), EVP_sha256());
  return written_by([&](BIO* to) {
    return encoding == Encoding::der ? i2d_X509_CRL_bio(to, crl.get())
                                     : PEM_write_bio_X509_CRL(to, crl.get());
  });
}

/// Issues certificates, and keeps files in a temporary directory.
class Pki {
 public:
  /// Self-signed if there is no issuer.
  Issued make(const CertificateForm& form, const Issued* issuer = nullptr) {
    Issued made{{X509_new(), X509_free}, form.key};
    if (made.key == nullptr) made.key = {EVP_EC_gen("P-256"), EVP_PKEY_free};
    if (issuer == nullptr) issuer = &made;
    X509* const certificate = made.certificate.get();
    X509_set_version(certificate, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), ++serial_);
    X509_gmtime_adj(X509_getm_notBefore(certificate), std::chrono::seconds(form.from).count());
    X509_gmtime_adj(X509_getm_notAfter(certificate), std::chrono::seconds(form.until).count());
    for (const std::string_view part : config::split(form.subject, ',')) {
      const auto [field, value] = config::cut(part, '=');
      const std::vector<unsigned char> bytes(value.begin(), value.end());
      X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate),
                                 std::string(field).c_str(),
                                 MBSTRING_UTF8,
                                 bytes.data(),
                                 static_cast<int>(bytes.size()),
                                 -1,
                                 0);
    }
    X509_set_issuer_name(certificate, X509_get_subject_name(issuer->certificate.get()));
    X509_set_pubkey(certificate, made.key.get());
    X509V3_CTX context{};
    X509V3_set_ctx(&context, issuer->certificate.get(), certificate, nullptr, nullptr, 0);
    for (const auto& [name, value] : form.extensions) {
      const std::unique_ptr<X509_EXTENSION, tls::Free<X509_EXTENSION_free>> extension(
          X509V3_EXT_conf(nullptr, &context, name.c_str(), value.c_str()));
      if (extension == nullptr) throw std::invalid_argument(name + " cannot be made");
      X509_add_ext(certificate, extension.get(), -1);
    }
    X509_sign(certificate, issuer->key.get(), form.digest);
    return made;
  }

  Issued make_ca(const std::string& subject,
                 CertificateForm form = {},
                 const Issued* issuer = nullptr) {
    form.subject = subject;
    form.extensions.emplace("basicConstraints", "critical,CA:TRUE");
    return make(form, issuer);
  }

  /// Returns the path of a new file.
  std::string save(const std::string& content) {
    std::string path = directory_ / (std::to_string(++serial_) + ".pem");
    std::ofstream(path, std::ios::binary) << content;
    return path;
  }

  /// Options that show `own`, followed by the certificates in `chain`, and accept any server.
  TlsOptions showing(const Issued& own, const std::string& chain = "") {
    TlsOptions options;
    options.cert_file = save(certificate_text(own) + chain);
    options.key_file = save(key_text(own));
    options.trusts_any_server = true;
    return options;
  }

 private:
  TemporaryDirectory directory_;
  long serial_ = 0;
};

}  // namespace raftkit::test
