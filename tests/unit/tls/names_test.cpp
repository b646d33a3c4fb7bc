#include "tls/names.hpp"

#include <catch2/catch.hpp>

#include "support/certificates.hpp"

namespace raftkit::tls::names_test {

namespace {

bool covers(const std::string& names, const std::string& host) {
  const auto made =
      test::Pki().make({.subject = "CN=common.example", .extensions = {{"subjectAltName", names}}});
  return is_for(*made.certificate, host);
}

}  // namespace

TEST_CASE("A name matches in any letter case, and with a final dot", "[tls]") {
  CHECK(covers("DNS:b.example,DNS:A.example", "a.EXAMPLE"));
  CHECK(covers("DNS:a.example", "a.example."));
  CHECK(covers("DNS:a.example.", "a.example."));
  CHECK_FALSE(covers("DNS:a.example", "a.example.."));
  CHECK_FALSE(covers("DNS:a.example", ".example"));
  CHECK_FALSE(covers("DNS:a.example", "a"));
  CHECK_FALSE(covers("DNS:a.example", "common.example"));
  CHECK_FALSE(covers("email:a.example,URI:a.example", "a.example"));
  CHECK_FALSE(covers("DER:30:02:82:00", ""));  // an empty DNS name
}

TEST_CASE("A wildcard stands for the whole first label", "[tls]") {
  CHECK(covers("DNS:*.store", "store-1.store"));
  CHECK(covers("DNS:*.my_store.example", "pod_1.my_store.example."));
  CHECK(covers("DNS:*.store", "*.store"));
  for (const char* host :
       {"store", ".store", "a.b.store", "a.store.example", "-a.store", "a b.store"})
    CHECK_FALSE(covers("DNS:*.store", host));
}

TEST_CASE("No other wildcard or name stands for a host", "[tls]") {
  CHECK_FALSE(covers("DNS:store-*.a.example", "store-1.a.example"));
  CHECK_FALSE(covers("DNS:*.*.example", "a.b.example"));
  CHECK_FALSE(covers("DNS:b.example", "a.example"));
  CHECK_FALSE(covers("DNS:*", "store"));
}

TEST_CASE("An address matches IP entries only, however it is written", "[tls]") {
  CHECK(covers("IP:10.0.0.1", "::ffff:10.0.0.1"));
  CHECK(covers("IP:::ffff:10.0.0.1", "10.0.0.1"));
  CHECK(covers("IP:fd00::1", "[FD00:0::1]"));
  CHECK(covers("IP:fe80::1", "fe80::1%lo"));
  CHECK_FALSE(covers("IP:fd00::1", "[fd00::12"));
  CHECK_FALSE(covers("IP:fd00::1", "ffd00::1]"));
  CHECK_FALSE(covers("IP:10.0.0.1", "10.0.0.2"));
  CHECK_FALSE(covers("DNS:10.0.0.1,DNS:*.0.0.1", "10.0.0.1"));
  CHECK_FALSE(covers("email:abcd", "97.98.99.100"));
}

TEST_CASE("Of several common names the last one counts", "[tls]") {
  test::Pki pki;
  CHECK(common_name_of(*pki.make({.subject = "CN=a,O=b,CN=c"}).certificate) == "c");
  CHECK(common_name_of(*pki.make({.subject = "O=b"}).certificate).empty());
}

}  // namespace raftkit::tls::names_test
