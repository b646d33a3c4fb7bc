// The validity periods of the certificates in use, and the warnings about them.
#pragma once

#include <chrono>
#include <span>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"
#include "raftkit/tls_options.hpp"

#include "tls/handles.hpp"

namespace raftkit::tls {

using WallTime = std::chrono::sys_seconds;

enum class Standing : std::uint8_t { not_yet_valid, valid, expires_soon, expired };

struct Validity {
  CertificateRole role = CertificateRole::server;
  std::string file;
  std::string subject;
  WallTime from;
  WallTime until;

  /// A certificate expires soon in its last 30 days, but not before the last quarter of its life:
  /// tools that renew short-lived certificates do so earlier than that.
  [[nodiscard]] WallTime warns_from() const;
  [[nodiscard]] Standing standing(WallTime now) const;
  [[nodiscard]] bool includes(WallTime now) const { return from <= now && now <= until; }
};

[[nodiscard]] Validity validity_of(const X509& certificate, CertificateRole role, std::string file);

/// Returns the CA that expires first on the path from the first certificate of `chain` to the
/// `trusted` bundle. Returns null if neither list has the issuer. Other CAs of the bundle are
/// ignored, because bundles often keep old CAs.
[[nodiscard]] const X509* first_issuer_to_expire(std::span<const CertificatePtr> chain,
                                                 std::span<const CertificatePtr> trusted);

/// Formats a time like "2030-01-31T12:00:00Z".
[[nodiscard]] std::string utc_text(WallTime time);

/// Logs a warning when a certificate is not valid yet, expires soon or has expired, and repeats it
/// once a day. Owner: the CredentialStore.
class ExpiryWarnings {
 public:
  explicit ExpiryWarnings(std::vector<Validity> certificates = {});

  void check(WallTime now, LogSink& log);

 private:
  struct Watched {
    Validity validity;
    Standing standing = Standing::valid;
    WallTime warned_at = {};
  };
  std::vector<Watched> watched_;
};

}  // namespace raftkit::tls
