// Certificates at the start, when their files change, and as time passes.
#include "tls/credential_store.hpp"

#include <filesystem>
#include <fstream>
#include <map>
#include <tuple>

#include <catch2/catch.hpp>
#include <openssl/rsa.h>

#include "support/certificates.hpp"

namespace raftkit::tls::credential_store_test {

namespace {

using namespace std::chrono_literals;
using Catch::Contains;
using std::chrono::days;
using test::certificate_text;
using test::Issued;
using Events = std::vector<std::string>;

class Observer final : public LogSink, public ExpirySink {
 public:
  [[nodiscard]] bool enabled(LogLevel /*level*/) const override { return true; }
  void write(const LogRecord& record) override {
    events.emplace_back(record.event);
    for (const auto& [name, value] : record.fields)
      fields[std::string(name)] = value;
  }
  void set_expiry(CertificateRole role, WallTime not_after) override { expiries[role] = not_after; }

  Events events;
  std::map<std::string, std::string> fields;  ///< the last value of each
  std::map<CertificateRole, WallTime> expiries;
};

struct Store : test::Pki {
  std::string open() {
    options.expiry_sink = seen;
    store.emplace(options, seen);
    const auto opened = store->open(now);
    return opened ? "accepted" : opened.error().message();
  }
  /// What is logged by a check that is `later` than the start.
  Events refresh(std::chrono::seconds later = 0s) {
    seen->events.clear();
    store->refresh(now + later);
    return seen->events;
  }
  static void replace(const std::string& path, const std::string& content) {
    std::ofstream(path + ".new", std::ios::binary) << content;
    std::filesystem::rename(path + ".new", path);
  }
  void rotate(const Issued& next) const {
    replace(options.cert_file, certificate_text(next));
    replace(options.key_file, key_text(next));
  }
  [[nodiscard]] std::string subject() const { return store->current()->validities.front().subject; }
  [[nodiscard]] long days_left(CertificateRole role) const {
    return std::chrono::round<days>(seen->expiries.at(role) - now).count();
  }

  WallTime now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
  std::shared_ptr<Observer> seen = std::make_shared<Observer>();
  TlsOptions options = showing(make({.subject = "CN=first"}));
  std::optional<CredentialStore> store;
};

/// `s` has two pairs.
void take_away_and_put_back(Store& s, const std::string& path) {
  std::filesystem::rename(path, path + ".away");
  CHECK(s.refresh() == Events{"certificates_kept"});
  CHECK_THAT(s.seen->fields["error"], Contains(path));
  CHECK(s.refresh().empty());
  std::filesystem::rename(path + ".away", path);
  CHECK(s.refresh() == Events{"certificate_read", "certificate_read"});
  CHECK(s.refresh().empty());
}

}  // namespace

TEST_CASE("A key of another type is refused at the start and at a rotation", "[tls]") {
  Store s;
  REQUIRE(s.open() == "accepted");

  Store::replace(
      s.options.key_file,
      test::key_text({nullptr, {EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"), EVP_PKEY_free}}));

  CHECK(s.refresh() == Events{"certificates_kept"});
  CHECK_THAT(s.open(), Contains("is not the key of the certificate"));
}

TEST_CASE("A chain that does not begin with the certificate of the key is refused as such",
          "[tls]") {
  Store s;
  const Issued ca = s.make_ca("CN=ca");
  const Issued leaf = s.make({}, &ca);
  s.options = s.showing({ca.certificate, leaf.key}, certificate_text(leaf));
  CHECK_THAT(s.open(), Contains("must come first"));
  std::filesystem::remove(s.options.cert_file);
  CHECK_THAT(s.open(), Contains("No such file"));
}

TEST_CASE("A pair with which no handshake can succeed is refused", "[tls]") {
  Store s;
  const TlsOptions odd = s.showing(s.make({.key = {EVP_EC_gen("secp256k1"), EVP_PKEY_free}}));
  SECTION("no cipher suite is for its type of key") {
    s.options.cipher_suites = {"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"};
    REQUIRE(s.open() == "accepted");  // TLS 1.3 remains
    s.options.max_version = TlsVersion::tls_1_2;
  }
  SECTION("TLS has no use for the server's curve") {
    s.options = odd;
  }
  SECTION("TLS has no use for the client's curve") {
    s.options.client_cert_file = odd.cert_file;
    s.options.client_key_file = odd.key_file;
  }
  CHECK_THAT(s.open(),
             Contains("a test TLS handshake failed") && Contains(s.options.cert_file) &&
                 Contains(s.options.client_cert_file));
}

TEST_CASE("A short RSA key and a SHA-1 signature are refused", "[tls]") {
  Store s;
  const Issued ca = s.make_ca("CN=ca");
  s.options = s.showing(s.make({.key = {EVP_RSA_gen(512), EVP_PKEY_free}}, &ca));
  CHECK_THAT(s.open(), Contains("key too small"));
  s.options = s.showing(s.make({.digest = EVP_sha1()}, &ca));
  CHECK_THAT(s.open(), Contains("md too weak"));
  s.options.client_cert_file = std::exchange(s.options.cert_file, "");
  s.options.client_key_file = s.options.key_file;
  CHECK_THAT(s.open(), Contains("md too weak"));
}

TEST_CASE("Versions and cipher suites that exclude each other are refused by their options",
          "[tls]") {
  Store s;
  s.options.max_version = TlsVersion::tls_1_2;
  s.options.cipher_suites = {"TLS_AES_128_GCM_SHA256"};
  CHECK_THAT(s.open(), Contains("--cipher-suites lists only TLS 1.3 suites"));
  s.options.min_version = TlsVersion::tls_1_3;
  CHECK_THAT(s.open(), Contains("--tls-min-version"));
  s.options.cipher_suites = {"TLS_NONE"};
  CHECK_THAT(s.open(), Contains("--cipher-suites: there is no"));
}

TEST_CASE("Each file is read again when it changes, and a failure is logged once", "[tls]") {
  Store s;
  const Issued ca = s.make_ca("CN=ca");
  const TlsOptions client = s.showing(s.make({}));
  s.options.client_cert_file = client.cert_file;
  s.options.client_key_file = client.key_file;
  s.options.trusted_ca_file = s.save(certificate_text(ca));
  s.options.crl_file = s.save(test::crl_text(ca, ca, test::Encoding::pem));
  s.options.cipher_suites = {"TLS_AES_128_GCM_SHA256", "TLS_RSA_WITH_RC4_128_SHA"};
  REQUIRE(s.open() == "accepted");
  CHECK(s.seen->events.back() == "weak_cipher_suite");

  for (const std::string& path : {s.options.cert_file,
                                  s.options.key_file,
                                  client.cert_file,
                                  client.key_file,
                                  s.options.trusted_ca_file,
                                  s.options.crl_file,
                                  s.options.crl_file})
    take_away_and_put_back(s, path);
}

TEST_CASE("A replacement that is not valid yet is taken when it is, without a change of its files",
          "[tls]") {
  Store s;
  REQUIRE(s.open() == "accepted");

  s.rotate(s.make({.subject = "CN=next", .from = 1h}));

  CHECK(s.refresh() == Events{"certificates_kept"});
  CHECK_THAT(s.seen->fields["error"], Contains("not valid before"));
  CHECK(s.subject() == "CN=first");
  CHECK(s.refresh(2h) == Events{"certificate_read"});
  CHECK(s.subject() == "CN=next");
}

TEST_CASE("A half-finished renewal keeps neither a new CRL nor a new bundle out", "[tls]") {
  Store s;
  const Issued ca = s.make_ca("CN=ca");
  const Issued leaver = s.make({}, &ca);
  s.options.trusted_ca_file = s.save(certificate_text(ca) + certificate_text(s.make_ca("CN=old")));
  s.options.crl_file = s.save(test::crl_text(ca, ca, test::Encoding::pem));
  REQUIRE(s.open() == "accepted");

  Store::replace(s.options.key_file, key_text(leaver));
  Store::replace(s.options.crl_file, test::crl_text(ca, leaver, test::Encoding::pem));
  Store::replace(s.options.trusted_ca_file, certificate_text(ca));

  CHECK(s.refresh() == Events{"certificates_kept", "certificate_read"});
  CHECK(s.store->current()->rules->revoke(*leaver.certificate));
  CHECK(s.store->current()->rules->trusted->size() == 1);
  CHECK((s.refresh().empty() && s.store->failure() && s.subject() == "CN=first"));
}

TEST_CASE("A certificate that is its own bundle is reloaded with its key, or not at all", "[tls]") {
  Store s;
  s.options.trusted_ca_file = s.options.cert_file;
  s.options.must_trust_itself = true;
  REQUIRE(s.open() == "accepted");
  const Issued next = s.make({.subject = "CN=next"});

  Store::replace(s.options.cert_file, certificate_text(next));
  CHECK(s.refresh() == Events{"certificates_kept"});
  Store::replace(s.options.key_file, key_text(next));
  CHECK(s.refresh() == Events{"certificate_read"});
}

TEST_CASE("Only the peer port keeps its bundle while the new one lacks its own CA", "[tls]") {
  Store s;
  const Issued old = s.make_ca("CN=old");
  const Issued next = s.make_ca("CN=next");
  s.options = s.showing(s.make({}, &old), certificate_text(old) + certificate_text(next));
  s.options.trusted_ca_file = s.save(certificate_text(old));
  s.options.must_trust_itself = GENERATE(false, true);
  REQUIRE(s.open() == "accepted");

  Store::replace(s.options.trusted_ca_file, certificate_text(next));

  CHECK(s.refresh() ==
        Events{s.options.must_trust_itself ? "certificates_kept" : "certificate_read"});
  s.rotate(s.make({}, &next));
  CHECK((s.refresh() == Events{"certificate_read"} && !s.store->failure()));
}

TEST_CASE("A CRL of a CA that the bundle lacks causes a warning", "[tls]") {
  Store s;
  const Issued other = s.make_ca("CN=other");
  s.options.trusted_ca_file = s.save(certificate_text(s.make_ca("CN=ca")));
  s.options.crl_file = s.save(test::crl_text(other, other, test::Encoding::pem));

  REQUIRE(s.open() == "accepted");

  CHECK(s.seen->events.back() == "crl_issuer_unknown");
}

TEST_CASE("The dates of a generated certificate cause no warning", "[tls]") {
  Store s;
  s.options = with_own_certificate({}, s.options.cert_file + ".own", {}, 1).value();
  REQUIRE(s.open() == "accepted");

  CHECK(s.refresh(days(400)).empty());
}

TEST_CASE("A new bundle may begin with an expired CA", "[tls]") {
  Store s;
  const Issued ca = s.make_ca("CN=ca");
  const Issued old = s.make_ca("CN=old", {.from = -9h, .until = -1h});
  s.options = s.showing(s.make({}, &ca));
  s.options.trusted_ca_file = s.save(certificate_text(ca));
  REQUIRE(s.open() == "accepted");

  Store::replace(s.options.trusted_ca_file, certificate_text(old) + certificate_text(ca));
  CHECK(s.refresh() == Events{"certificate_read"});
}

TEST_CASE("A failure that comes back is logged again", "[tls]") {
  Store s;
  const std::string link = s.options.key_file + ".link";
  const std::string key = std::exchange(s.options.key_file, link);
  std::filesystem::create_symlink(key, link);
  REQUIRE(s.open() == "accepted");

  for (int round = 0; round < 2; ++round) {
    std::filesystem::remove(link);
    CHECK(s.refresh() == Events{"certificates_kept"});
    std::filesystem::create_symlink(key, link);  // to a file that has not changed
    CHECK(s.refresh() == Events{"certificate_read"});
  }
}

TEST_CASE("An expired certificate replaces an expired one, but not a valid one", "[tls]") {
  Store s;
  REQUIRE(s.open() == "accepted");

  s.rotate(s.make({.subject = "CN=next", .from = -9h, .until = -1h}));

  CHECK(s.refresh() == Events{"certificates_kept"});
  CHECK_THAT(s.seen->fields["error"], Contains("expired at"));
  CHECK(s.days_left(CertificateRole::server) == 365);
  CHECK(s.refresh(days(366)) == Events{"certificate_read", "certificate_expired"});
}

TEST_CASE("Expiry is warned of 30 days ahead and when it has come, once a day", "[tls]") {
  Store s;
  REQUIRE(s.open() == "accepted");

  CHECK(s.refresh(days(334)).empty());
  CHECK(s.refresh(days(336)) == Events{"certificate_expires"});
  CHECK(s.refresh(days(336) + 23h).empty());
  CHECK(s.refresh(days(337)) == Events{"certificate_expires"});
  CHECK(s.refresh(days(365) - 1h) == Events{"certificate_expires"});
  CHECK(s.refresh(days(365) + 1h) == Events{"certificate_expired"});
  CHECK(s.seen->fields["subject"] == "CN=first");
  CHECK(utc_text(WallTime(days(365) + 1h)) == "1971-01-01T01:00:00Z");
}

TEST_CASE("The start warns of a certificate outside its dates, or in the last quarter of its life",
          "[tls]") {
  Store s;
  const auto last_event = [&](std::chrono::hours from, std::chrono::hours until) {
    s.rotate(s.make({.from = from, .until = until}));
    REQUIRE(s.open() == "accepted");
    return s.seen->events.back();
  };

  CHECK(last_event(-16h, 8h) == "certificate_read");
  CHECK(last_event(-20h, 4h) == "certificate_expires");
  CHECK(last_event(-20h, -1h) == "certificate_expired");
  CHECK(last_event(1h, 9h) == "certificate_not_yet_valid");
}

TEST_CASE("The CA that counts for expiry is the first to expire of those in use", "[tls]") {
  Store s;
  const days middle_days = GENERATE(days(200), days(400));
  const Issued root = s.make_ca("CN=root", {.until = days(300)});
  const Issued middle = s.make_ca("CN=middle", {.until = middle_days}, &root);
  const Issued old_root = s.make_ca("CN=root", {.until = days(1), .key = root.key});
  const Issued unrelated = s.make_ca("CN=root", {.until = days(2)});
  const TlsOptions client =
      s.showing(s.make({.until = days(50)}, &middle), certificate_text(middle));
  const Issued lasting = s.make_ca("CN=lasting", {.until = days(500)});
  s.options = s.showing(s.make({.until = days(100)}, &lasting));
  s.options.client_cert_file = client.cert_file;
  s.options.client_key_file = client.key_file;
  s.options.trusted_ca_file =
      s.save(certificate_text(old_root) + certificate_text(root) + certificate_text(unrelated) +
             certificate_text(old_root) + certificate_text(lasting));

  REQUIRE(s.open() == "accepted");

  CHECK(s.seen->events == Events{"certificate_read", "certificate_read"});
  CHECK(std::tuple(s.days_left(CertificateRole::server),
                   s.days_left(CertificateRole::client),
                   s.days_left(CertificateRole::ca)) ==
        std::tuple(100, 50, std::min(middle_days, days(300)).count()));
  CHECK(s.refresh(days(301)).size() == 3);
  const std::string& first = middle_days < days(300) ? client.cert_file : s.options.trusted_ca_file;
  CHECK(s.seen->fields["file"] == first);
}

}  // namespace raftkit::tls::credential_store_test
