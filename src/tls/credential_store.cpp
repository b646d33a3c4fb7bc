#include "tls/credential_store.hpp"

#include <algorithm>
#include <utility>

namespace raftkit::tls {

CredentialStore::CredentialStore(TlsOptions options, std::shared_ptr<LogSink> log)
    : options_(std::move(options)), log_(std::move(log)) {
  // The pairs come first, because a new bundle may trust only the new certificate.
  for (const Part part : {Part::pairs, Part::bundle, Part::crls}) {
    const std::vector<std::string> files = files_of(part, options_);
    auto source = std::ranges::find_if(sources_, [&files](const Source& each) {
      return std::ranges::find_first_of(each.files, files) != each.files.end();
    });
    if (source == sources_.end()) source = sources_.emplace(source);
    source->parts.push_back(part);
    source->files.append_range(files);
  }
}

bool CredentialStore::Source::look() {
  const std::vector<FileStamp> before = std::exchange(stamps, {});
  std::ranges::transform(files, std::back_inserter(stamps), file_stamp);
  return stamps != before;
}

Result<void> CredentialStore::open(WallTime now) {
  // The stamps come first, so that a change during the read is noticed next time.
  for (Source& source : sources_)
    source.look();
  auto credentials = read_credentials(options_);
  if (!credentials) return credentials.error();
  credentials_ = *std::move(credentials);
  announce();
  for (const std::string& name : credentials_->weak_cipher_suites)
    log_->log(
        LogLevel::warn, "weak_cipher_suite", "ignoring a weak cipher suite", {{"name", name}});
  warnings_.check(now, *log_);
  return {};
}

void CredentialStore::refresh(WallTime now) {
  const std::shared_ptr<Credentials> before = credentials_;
  for (Source& source : sources_) {
    const bool has_changed = source.look();
    if (!has_changed && !source.failure) continue;
    const auto loaded = reload(source, now);
    const auto earlier = std::exchange(
        source.failure, loaded ? std::nullopt : std::optional(loaded.error().message()));
    if (loaded || (!has_changed && earlier == source.failure)) continue;
    log_->log(LogLevel::warn,
              "certificates_kept",
              "cannot reload the changed TLS files; keeping the previous ones and retrying",
              {{"error", loaded.error().message()}});
  }
  if (credentials_ != before) announce();
  warnings_.check(now, *log_);
}

std::optional<std::string> CredentialStore::failure() const {
  const auto failed =
      std::ranges::find_if(sources_, [](const Source& each) { return each.failure.has_value(); });
  return failed == sources_.end() ? std::nullopt : failed->failure;
}

Result<void> CredentialStore::reload(const Source& source, WallTime now) {
  Material next = credentials_->material;
  for (const Part part : source.parts) {
    if (auto read = next.read(part, options_); !read) return read;
  }
  if (auto checked = check_dates(next, now); !checked) return checked;
  if (auto checked = check_own_trust(next); !checked) return checked;
  auto credentials = make_credentials(options_, next);
  if (!credentials) return credentials.error();
  credentials_ = *std::move(credentials);
  return {};
}

/// A certificate that works is not replaced by one that others would refuse.
Result<void> CredentialStore::check_dates(const Material& next, WallTime now) const {
  for (const Validity& old : credentials_->validities) {
    const auto pair = std::ranges::find(*next.pairs, old.role, &KeyPair::role);
    if (pair == next.pairs->end() || !old.includes(now)) continue;
    const Validity dates = validity_of(*pair->chain.front(), old.role, old.file);
    if (dates.includes(now)) continue;
    return Error(Errc::invalid_option,
                 old.file + " cannot be used: the certificate " +
                     (now < dates.from ? "is not valid before " + utc_text(dates.from)
                                       : "expired at " + utc_text(dates.until)));
  }
  return {};
}

/// A bundle that reaches all members before their new certificates would end all connections.
Result<void> CredentialStore::check_own_trust(const Material& next) const {
  const Material& present = credentials_->material;
  if (!options_.must_trust_itself || next.trusted == present.trusted) return {};
  for (const KeyPair& pair : *next.pairs) {
    if (!is_anchored_in(pair.chain, *present.trusted, Dates::checked) ||
        is_anchored_in(pair.chain, *next.trusted, Dates::checked))
      continue;
    return Error(Errc::invalid_option,
                 options_.trusted_ca_file + " cannot be used: it lacks a valid CA of " + pair.file +
                     ". Replace that certificate first, or put its CA back");
  }
  return {};
}

void CredentialStore::announce() {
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
  const Certificates& bundle = *credentials_->material.trusted;
  const auto is_foreign = [&bundle](const CrlPtr& crl) {
    return std::ranges::none_of(bundle, [&crl](const CertificatePtr& ca) {
      return X509_NAME_cmp(X509_CRL_get_issuer(crl.get()), X509_get_subject_name(ca.get())) == 0;
    });
  };
  if (bundle.empty() || std::ranges::none_of(*credentials_->material.crls, is_foreign)) return;
  log_->log(LogLevel::warn,
            "crl_issuer_unknown",
            "the issuer of a CRL is not in the CA bundle; unless it is an intermediate CA, the CRL "
            "revokes no certificate",
            {{"file", options_.crl_file}, {"bundle", options_.trusted_ca_file}});
}

}  // namespace raftkit::tls
