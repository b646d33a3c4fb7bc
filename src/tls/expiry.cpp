#include "tls/expiry.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include "tls/certificate_verifier.hpp"
#include "tls/names.hpp"

namespace raftkit::tls {

namespace {

constexpr std::chrono::seconds kWarningPeriod = std::chrono::days(30);
constexpr std::chrono::days kWarningInterval{1};

WallTime wall_time_of(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return WallTime(std::chrono::seconds(::timegm(&parts)));
}

WallTime end_of(const X509& certificate) {
  return wall_time_of(X509_get0_notAfter(&certificate));
}

/// A CA that was renewed with the same key is there twice; the later date counts.
X509* latest_issuer(X509& certificate, std::span<const CertificatePtr> candidates) {
  X509* latest = nullptr;
  for (const CertificatePtr& candidate : candidates) {
    const bool is_later = latest == nullptr || end_of(*candidate) > end_of(*latest);
    if (is_later && is_issued_by(certificate, *candidate)) latest = candidate.get();
  }
  return latest;
}

void warn_of(const Validity& validity, Standing standing, LogSink& log) {
  const auto write = [&](LogLevel level, std::string_view event, std::string_view text) {
    log.log(level,
            event,
            text,
            {{"file", validity.file},
             {"subject", validity.subject},
             {"from", utc_text(validity.from)},
             {"until", utc_text(validity.until)}});
  };
  switch (standing) {
    case Standing::not_yet_valid:
      return write(LogLevel::warn,
                   "certificate_not_yet_valid",
                   "a certificate is not valid yet: check the clock of this host");
    case Standing::expires_soon:
      return write(LogLevel::warn, "certificate_expires", "a certificate expires soon: renew it");
    case Standing::expired:
      return write(LogLevel::warn,
                   "certificate_expired",
                   "a certificate has expired, so new connections will be refused: renew it");
    case Standing::valid:
      return;
  }
}

}  // namespace

Standing Validity::standing(WallTime now) const {
  if (now < from) return Standing::not_yet_valid;
  if (now > until) return Standing::expired;
  return now >= warns_from() ? Standing::expires_soon : Standing::valid;
}

WallTime Validity::warns_from() const {
  return until - std::min(kWarningPeriod, (until - from) / 4);
}

Validity validity_of(const X509& certificate, CertificateRole role, std::string file) {
  return {role,
          std::move(file),
          subject_of(certificate),
          wall_time_of(X509_get0_notBefore(&certificate)),
          end_of(certificate)};
}

const X509* first_issuer_to_expire(std::span<const CertificatePtr> chain,
                                   std::span<const CertificatePtr> trusted) {
  const X509* first = nullptr;
  X509* current = chain.front().get();
  for (std::size_t step = 0; step < chain.size(); ++step) {
    X509* const anchor = latest_issuer(*current, trusted);
    current = anchor != nullptr ? anchor : latest_issuer(*current, chain.subspan(1));
    if (current == nullptr) break;
    if (first == nullptr || end_of(*current) < end_of(*first)) first = current;
    if (anchor != nullptr) break;
  }
  return first;
}

std::string utc_text(WallTime time) {
  const std::time_t seconds = time.time_since_epoch().count();
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &parts)};
}

ExpiryWarnings::ExpiryWarnings(std::vector<Validity> certificates) {
  for (Validity& validity : certificates)
    watched_.push_back({std::move(validity)});
}

void ExpiryWarnings::check(WallTime now, LogSink& log) {
  for (Watched& watched : watched_) {
    const Standing standing = watched.validity.standing(now);
    if (standing == watched.standing && now - watched.warned_at < kWarningInterval) continue;
    watched.standing = standing;
    watched.warned_at = now;
    warn_of(watched.validity, standing, log);
  }
}

}  // namespace raftkit::tls
