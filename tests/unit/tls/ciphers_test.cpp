#include "tls/ciphers.hpp"

#include <catch2/catch.hpp>

namespace raftkit::tls::ciphers_test {

TEST_CASE("Cipher suites are chosen by the names that etcd takes", "[tls]") {
  const auto chosen = choose_ciphers({"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
                                      "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305",
                                      "TLS_AES_256_GCM_SHA384",
                                      "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"});
  REQUIRE(chosen);
  CHECK(chosen->tls_1_2 == "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-CHACHA20-POLY1305");
  CHECK(chosen->tls_1_3 == "TLS_AES_256_GCM_SHA384");
  CHECK(chosen->weak == std::vector<std::string>{"TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA"});
}

TEST_CASE("Suites with 3DES or RC4 are left out, although OpenSSL does not know them", "[tls]") {
  const std::vector<std::string> old = {"TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                        "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA",
                                        "TLS_RSA_WITH_RC4_128_SHA",
                                        "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                        "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
                                        "TLS_RSA_WITH_AES_128_GCM_SHA256"};
  auto names = old;
  names.emplace_back("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");

  const auto chosen = choose_ciphers(names);

  REQUIRE(chosen);
  CHECK(chosen->tls_1_2 == "ECDHE-RSA-AES128-GCM-SHA256");
  CHECK(chosen->weak == old);
}

TEST_CASE("Without a choice there are suites for both versions", "[tls]") {
  const auto chosen = choose_ciphers({});
  REQUIRE(chosen);
  CHECK_FALSE(chosen->tls_1_2.empty());
  CHECK(chosen->tls_1_3.starts_with("TLS_AES_128_GCM_SHA256:"));
}

TEST_CASE("A cipher suite that there is not, and weak ones alone, are refused", "[tls]") {
  const auto unknown = choose_ciphers({"TLS_ECDHE_WITH_NOTHING"});
  REQUIRE_FALSE(unknown);
  CHECK(unknown.error().message().find("\"TLS_ECDHE_WITH_NOTHING\"") != std::string::npos);
  CHECK(choose_ciphers({"TLS_RSA_WITH_AES_128_CBC_SHA"}).error() == Errc::invalid_option);
}

}  // namespace raftkit::tls::ciphers_test
