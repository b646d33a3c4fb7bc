// Which certificate chains are accepted, of clients and of servers.
#include <catch2/catch.hpp>

#include "support/certificates.hpp"
#include "unit/tls/meeting.hpp"

namespace raftkit::tls::verification_test {

namespace {

using namespace std::chrono_literals;
using Catch::Contains;
using test::certificate_text;
using test::CertificateForm;
using test::Issued;

const std::string kAccepted = "accepted";

/// Each test case runs twice: for the certificate of a client, and for that of a server.
struct Verifier : test::Pki {
  Issued leaf(const Issued& issuer, CertificateForm form = {}) {
    form.extensions.emplace("subjectAltName", "DNS:a.example");
    return make(form, &issuer);
  }

  /// What a side that trusts `bundle` says of one that shows `shown` and `chain`.
  std::string verdict(const std::string& bundle,
                      const Issued& shown,
                      const std::string& chain = "") {
    TlsOptions own = showing(make({}));
    own.trusts_any_server = false;
    own.trusted_ca_file = save(bundle);
    own.crl_file = crl_file;
    own.allowed_cns = allowed_cns;
    const auto verifying = Meeting::open(own);
    const auto other = Meeting::open(showing(shown, chain));
    const auto error = is_of_client ? meeting.shake_hands(*verifying, *other).port
                                    : meeting.shake_hands(*other, *verifying, host).caller;
    return error ? error->message() : kAccepted;
  }
  std::string verdict(const Issued& trusted, const Issued& shown, const std::string& chain = "") {
    return verdict(certificate_text(trusted), shown, chain);
  }

  bool is_of_client = GENERATE(true, false);
  std::string host = "a.example.";
  std::string crl_file;
  std::vector<std::string> allowed_cns;
  Meeting meeting;
  Issued ca = make_ca("CN=ca", {.extensions = {{"subjectKeyIdentifier", "hash"}}});
};

}  // namespace

TEST_CASE("Of CAs with one name, the one whose key signed the certificate counts", "[tls]") {
  Verifier v;
  const Issued next = v.make_ca("CN=ca");
  const std::string bundle = certificate_text(v.ca) + certificate_text(next);

  CHECK(v.verdict(bundle, v.leaf(v.ca)) == kAccepted);
  CHECK(v.verdict(bundle, v.leaf(next)) == kAccepted);
  CHECK_THAT(v.verdict(bundle, v.leaf(v.make_ca("CN=ca"))), Contains("is refused"));
  CHECK_THAT(v.verdict(v.make_ca("CN=other", {.key = v.ca.key}), v.leaf(v.ca)),
             Contains("is refused"));
}

TEST_CASE("A CA that was renewed with the same key vouches for its earlier certificates", "[tls]") {
  Verifier v;
  const Issued leaf =
      v.leaf(v.ca, {.extensions = {{"authorityKeyIdentifier", "keyid,issuer:always"}}});
  const Issued expired = v.make_ca("CN=ca", {.from = -9h, .until = -1h, .key = v.ca.key});
  const Issued renewed = v.make_ca("CN=ca", {.key = v.ca.key});

  CHECK(v.verdict(certificate_text(expired) + certificate_text(renewed), leaf) == kAccepted);
  CHECK_THAT(v.verdict(expired, leaf), Contains("expired"));
}

TEST_CASE("An expired intermediate CA in the bundle gives way to the renewed one that is shown",
          "[tls]") {
  Verifier v;
  const Issued renewed = v.make_ca("CN=middle", {}, &v.ca);
  const Issued expired =
      v.make_ca("CN=middle", {.from = -9h, .until = -1h, .key = renewed.key}, &v.ca);
  const Issued forged = v.make_ca("CN=middle", {.key = renewed.key});
  const std::string bundle = certificate_text(v.ca) + certificate_text(expired);

  CHECK(v.verdict(bundle, v.leaf(renewed), certificate_text(renewed)) == kAccepted);
  CHECK_THAT(v.verdict(bundle, v.leaf(renewed), certificate_text(forged)), Contains("is refused"));
  CHECK_THAT(v.verdict(bundle, v.leaf(renewed)), Contains("expired"));
}

TEST_CASE("A certificate with the subject of its CA is verified like any other", "[tls]") {
  Verifier v;
  const CertificateForm same = {.subject = "CN=ca"};
  const Issued next = v.make_ca("CN=ca", {}, &v.ca);
  const Issued no_ca =
      v.make({.subject = "CN=ca", .extensions = {{"basicConstraints", "CA:FALSE"}}});
  const Issued expired = v.make_ca("CN=ca", {.from = -9h, .until = -1h});
  const Issued narrow =
      v.make_ca("CN=ca", {.extensions = {{"nameConstraints", "permitted;DNS:b.example"}}});

  CHECK(v.verdict(v.ca, v.leaf(v.ca, same)) == kAccepted);
  CHECK(v.verdict(v.ca, v.leaf(next), certificate_text(next)) == kAccepted);
  CHECK_THAT(v.verdict(v.ca, v.leaf(v.make_ca("CN=ca"), same)), Contains("self-signed"));
  CHECK_THAT(v.verdict(v.ca, v.leaf(v.ca, {.subject = "CN=ca", .from = -9h, .until = -1h})),
             Contains("expired"));
  CHECK_THAT(v.verdict(no_ca, v.leaf(no_ca, same)), Contains("invalid CA"));
  CHECK_THAT(v.verdict(expired, v.leaf(expired, same)), Contains("expired"));
  CHECK_THAT(v.verdict(narrow, v.leaf(narrow, same)), Contains("permitted subtree"));
}

TEST_CASE("Intermediate CAs may come in any order, and must be CAs", "[tls]") {
  Verifier v;
  const Issued upper = v.make_ca("CN=upper", {}, &v.ca);
  const Issued lower = v.make_ca("CN=lower", {}, &upper);
  const Issued no_ca = v.make({.subject = "CN=plain"}, &v.ca);
  const std::string reversed =
      certificate_text(v.ca) + certificate_text(upper) + certificate_text(lower);

  CHECK(v.verdict(v.ca, v.leaf(lower), reversed) == kAccepted);
  CHECK(v.verdict(lower, v.leaf(lower)) == kAccepted);
  CHECK_THAT(v.verdict(v.ca, v.leaf(lower), certificate_text(lower)), Contains("is refused"));
  CHECK_THAT(v.verdict(v.ca, v.leaf(no_ca), certificate_text(no_ca)), Contains("invalid CA"));
}

TEST_CASE("The search for a chain ends after a hundred signatures", "[tls]") {
  Verifier v;
  const Issued middle = v.make_ca("CN=middle", {}, &v.ca);
  const auto verdict_behind = [&](const std::string& subject, int count) {
    const std::string decoy = certificate_text(v.make_ca(subject));
    std::string chain;
    for (int made = 0; made < count; ++made)
      chain += decoy;
    return v.verdict(v.ca, v.leaf(middle), chain + certificate_text(middle));
  };

  CHECK(verdict_behind("CN=middle", 5) == kAccepted);
  CHECK(verdict_behind("CN=other", 101) == kAccepted);
  CHECK_THAT(verdict_behind("CN=middle", 101), Contains("is refused"));
}

TEST_CASE("The extended key usage counts, and the key usage does not", "[tls]") {
  Verifier v;
  const std::string own = v.is_of_client ? "clientAuth" : "serverAuth";
  const std::string other = v.is_of_client ? "serverAuth" : "clientAuth";
  const auto with = [&](const std::string& name, const std::string& value) {
    return v.verdict(v.ca, v.leaf(v.ca, {.extensions = {{name, value}}}));
  };
  const Issued narrow = v.make_ca("CN=narrow", {.extensions = {{"extendedKeyUsage", other}}});

  CHECK(with("keyUsage", "dataEncipherment") == kAccepted);
  CHECK(with("nsCertType", "email") == kAccepted);
  CHECK(with("extendedKeyUsage", own) == kAccepted);
  CHECK(with("extendedKeyUsage", "anyExtendedKeyUsage") == kAccepted);
  CHECK_THAT(with("extendedKeyUsage", other), Contains("lacks " + own));
  CHECK_THAT(v.verdict(narrow, v.leaf(narrow)),
             Contains("(CN=narrow)") && Contains("lacks " + own));
}

TEST_CASE("A certificate with an unknown critical extension is refused", "[tls]") {
  Verifier v;
  CHECK_THAT(v.verdict(v.ca, v.leaf(v.ca, {.extensions = {{"1.2.3.4", "critical,DER:05:00"}}})),
             Contains("critical extension"));
}

TEST_CASE("A certificate is refused before and after its dates", "[tls]") {
  Verifier v;
  CHECK_THAT(v.verdict(v.ca, v.leaf(v.ca, {.from = 1h})), Contains("not yet valid"));
  CHECK_THAT(v.verdict(v.ca, v.leaf(v.ca, {.from = -9h, .until = -1h})), Contains("expired"));
}

TEST_CASE("A CRL refuses the certificates of its own CA, also intermediate ones", "[tls]") {
  Verifier v;
  const Issued middle = v.make_ca("CN=middle", {}, &v.ca);
  const Issued leaf = v.leaf(middle);
  const auto with_crl = [&](const Issued& issuer, const Issued& revoked) {
    v.crl_file = v.save(test::crl_text(issuer, revoked, test::Encoding::der));
    return v.verdict(v.ca, leaf, certificate_text(middle));
  };

  CHECK_THAT(with_crl(middle, leaf), Contains("(CN=leaf)") && Contains("revoked"));
  CHECK_THAT(with_crl(v.ca, middle), Contains("(CN=middle)") && Contains("revoked"));
  CHECK(with_crl(v.ca, leaf) == kAccepted);
  CHECK(with_crl(middle, v.leaf(middle)) == kAccepted);
}

TEST_CASE("An allowed common name is that of the certificate, not of its CA", "[tls]") {
  Verifier v;
  const Issued narrow =
      v.make_ca("CN=ca", {.extensions = {{"nameConstraints", "permitted;DNS:a.example"}}});
  const Issued leaf = v.make(
      {.subject = "CN=b.example", .extensions = {{"subjectAltName", "IP:10.0.0.1"}}}, &narrow);
  v.host = "10.0.0.1";

  v.allowed_cns = {"other", "b.example"};
  CHECK(v.verdict(narrow, leaf) == kAccepted);
  v.allowed_cns = {"ca"};
  CHECK_THAT(v.verdict(narrow, leaf), Contains("not among the allowed"));
}

TEST_CASE("A certificate that names no host is certified for any", "[tls]") {
  Verifier v;
  if (!v.is_of_client) return;
  const auto is_certified = [&](const std::string& names) {
    REQUIRE(v.verdict(v.ca, v.leaf(v.ca, {.extensions = {{"subjectAltName", names}}})) ==
            kAccepted);
    return v.meeting.accepted->is_certified_for("a.store.");
  };

  CHECK(is_certified("URI:spiffe://example/store"));
  CHECK(is_certified("DNS:*.store"));
  CHECK_FALSE(is_certified("DNS:b.store"));
  CHECK_FALSE(is_certified("IP:10.0.0.1"));
}

}  // namespace raftkit::tls::verification_test
