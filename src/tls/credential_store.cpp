#include "tls/credential_store.hpp"

#include "tls/pem.hpp"

namespace raftkit::tls {

Result<void> CredentialStore::open(WallTime now) {
  if (auto loaded = reload(); !loaded) return loaded;
  for (const std::string& name : credentials_->weak_cipher_suites)
    log_->log(
        LogLevel::warn, "weak_cipher_suite", "ignoring a weak cipher suite", {{"name", name}});
  warnings_.check(now, *log_);
  return {};
}

void CredentialStore::refresh(WallTime now) {
  if (failure_ || look() != stamps_) {
    auto loaded = check_dates_of_replacements(now);
    if (loaded) loaded = reload();
    if (loaded) {
      failure_.reset();
    } else if (failure_ != loaded.error().message()) {
      failure_ = loaded.error().message();
      log_->log(LogLevel::warn,
                "certificates_kept",
                "cannot reload the changed TLS files; keeping the previous ones and retrying",
                {{"error", *failure_}});
    }
  }
  warnings_.check(now, *log_);
}

std::vector<FileStamp> CredentialStore::look() const {
  std::vector<FileStamp> stamps;
  for (const auto* path : {&options_.cert_file,
                           &options_.key_file,
                           &options_.client_cert_file,
                           &options_.client_key_file,
                           &options_.trusted_ca_file,
                           &options_.crl_file}) {
    stamps.push_back(file_stamp(*path));
  }
  return stamps;
}

Result<void> CredentialStore::reload() {
  auto stamps = look();  // first, so that a change during the read is noticed next time
  auto credentials = read_credentials(options_);
  if (!credentials) return credentials.error();
  credentials_ = *std::move(credentials);
  stamps_ = std::move(stamps);
  warnings_ = ExpiryWarnings(credentials_->validities);
  for (const Validity& validity : credentials_->validities) {
    if (options_.expiry_sink) options_.expiry_sink->set_expiry(validity.role, validity.until);
    if (validity.role == CertificateRole::ca) continue;
    log_->log(LogLevel::info,
              "certificate_read",
              "loaded a TLS certificate",
              {{"file", validity.file},
               {"subject", validity.subject},
               {"until", utc_text(validity.until)}});
  }
  return {};
}

/// A certificate that works is not replaced by one that others would refuse.
Result<void> CredentialStore::check_dates_of_replacements(WallTime now) const {
  for (const Validity& old : credentials_->validities) {
    if (old.role == CertificateRole::ca || !old.includes(now)) continue;
    const auto chain = read_certificates(old.file);
    if (!chain) return chain.error();
    const Validity next = validity_of(*chain->front(), old.role, old.file);
    if (next.includes(now)) continue;
    return Error(Errc::invalid_option,
                 old.file + " cannot be used: the certificate " +
                     (now < next.from ? "is not valid before " + utc_text(next.from)
                                      : "expired at " + utc_text(next.until)));
  }
  return {};
}

}  // namespace raftkit::tls
