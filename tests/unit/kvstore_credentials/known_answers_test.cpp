// Tokens that other implementations made.
#include <array>
#include <map>
#include <string>
#include <string_view>

#include <catch2/catch.hpp>

#include "fixtures.hpp"

namespace kvstore::auth::test {

namespace {

/// `type` is a value of JwtMethod::key_type.
std::string known_public_key(std::string_view type) {
  const std::map<std::string_view, std::string> keys = {
      {"RSA",
       "-----BEGIN PUBLIC KEY-----\n"
       "MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAv4lLuI21NOO683GXQ4kY\n"
       "+y9pBatkcHJ4EnOXXBdgbjaMp3ANakT8OauKLiIwPnCTW4eB3WP51ARy3cC5QGJB\n"
       "cKT93bJkzWtQtO/DiWqnNQ3X9yEGlHBsyjblK0r7A4RMLn1wUHuJf2zpZPbvBqq2\n"
       "ts6txAYPile5Tb/ThrlpBgZb/xUlBNNuJdPaN9SDAmKuuz8F8CDklwMnzd35IVmI\n"
       "T344kVISdYj/+eI17OJbu+9WUxtfLPkah2/7QMuMJWsG0SRhvvna4QHfXJCNoTs0\n"
       "/mT0pOdvvwOlIaEYwcEIkedmLyuhp9ZO98540kGtLV2QyO4dFA6zVxiuYVAb9A2/\n"
       "2wIDAQAB\n"
       "-----END PUBLIC KEY-----\n"},
      {"P-256",
       "-----BEGIN PUBLIC KEY-----\n"
       "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE3Byh+HhsLKw568F7ZbaHupe2Tvlq\n"
       "yI8qnLjhQ643t03apeI+abomNQ+1LwwOSj66++8sUIbpfQHiDAcoQOM8vQ==\n"
       "-----END PUBLIC KEY-----\n"},
      {"P-384",
       "-----BEGIN PUBLIC KEY-----\n"
       "MHYwEAYHKoZIzj0CAQYFK4EEACIDYgAE7g/+nDpjlBXQpXm6e0UMrQSDI/CbOOR6\n"
       "/BnTwUo976tV1TEeqQFJEN8poab9q0KYHc+Aqe/yTuwvVYRLURBWUZ3KqCV4vrtQ\n"
       "aKIsugdwV7+Xk5xTrLAv+SpA+U3C0kOb\n"
       "-----END PUBLIC KEY-----\n"},
      {"P-521",
       "-----BEGIN PUBLIC KEY-----\n"
       "MIGbMBAGByqGSM49AgEGBSuBBAAjA4GGAAQBWucidhtt/9utfQnkaULUgYA9A515\n"
       "B84Rw6Yq5rM8eJD50Qg8m2KkCpFOrVdgYUZ8RpmPMV17Y1pIc3B3vjfn4e4B/HEk\n"
       "aI7yn8NWLwQ0w3q52/aRArujMOKSvdwkuDq2l0qXD8M4Clv/PW8uO+I9IsjTp5Ff\n"
       "gKlQBQT5ZBrfiObJLEw=\n"
       "-----END PUBLIC KEY-----\n"},
      {"ED25519",
       "-----BEGIN PUBLIC KEY-----\n"
       "MCowBQYDK2VwAyEAu+07OyWcnP/pZYZnre+jKECYHB9khF38VzoYnOAPFd8=\n"
       "-----END PUBLIC KEY-----\n"},
  };
  return keys.at(type);
}

struct KnownJwt {
  const char* method;
  const char* token;
};

/// etcd 3.4.23 issued these at a login. It lacks EdDSA, so `openssl pkeyutl` signed the last one.
constexpr std::array kKnownJwts = {
    KnownJwt{"RS256",
             "eyJhbGciOiJSUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODAsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.GsANNNsx0Ykk6RIvtXjINtmHEVsqG_WIpJ"
             "N-kqfAhl5hhc7m0_ghuInFG-AQAFlf2s08iEmExWJ9nEAO-L37JQb-ch8y7HoSWNU-1nqAJmIRBVIe2y_MAb"
             "_MucXLSiGWq-WxLJcmhGFnkxD3bmazGiLanYDUaEbFMMvFRd8baUZqwHhbq4koLcdiUVNhzr0Gw6Rud5v4AB"
             "5CbUW80tZ0Ptfl4AH9tnRenLk6kIAg6bm4MQKJK-CyjrtZXWOCuAmkfDNhUELd6dd2r7PjJuQLiAHKlpIDDN"
             "J2nBeN_Fr1arx4pV-elF56tm9pmCecfoD6d03cQWg5OVDEwwcOAmEwCQ"},
    KnownJwt{"RS384",
             "eyJhbGciOiJSUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODAsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.MqLX3jctDfKgW7qqoqGof3vZ0w-vLRK7J0"
             "03cSRqhuMutg1tefR0HgXpXVjFzA7HwfC-k5DaV6PE5mqgeQeQ_tlwO75-a8MZ_Su_Lsxkm7vOI_OoXturFi"
             "F8j4kahgzvuWTqQXY6MjX8ziifyovo7nKpQ1ihWkOPYLm0-od3bvbVsP4LKlk0AjEQOcANzNWNdRjCdF6N2v"
             "dksrcF0EJnpFz592IsnBJPvh_udx80eXmLR8iDK8JRa6ShziMw5ijrO6vUIvWHaLR_oeSL8CXCedA5qsgGXt"
             "HqYgUM35mbuWnBNbLqRC5e2n3PBlJOxNwDXAFd0sx_pv2ahsqENtnDMA"},
    KnownJwt{"RS512",
             "eyJhbGciOiJSUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODAsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.CfhaRAc9d9lmB94Hy5QASxNtWFgClNQjMD"
             "1MxdeNot7vyJ_kHzaW_lEWglZJM5cIIlAuRTyA2s92YELXQBS40saqgwvZ7Bi1SKXQB3eXLTfuBJuCT5fjGr"
             "Wj5qcQWBMgyvrZT7rV_E4bw4z8y38hfNDEqqG97t_tia1-E6SbK1Jhn0F6vItv71LiAEDE-JTCOOcFMtEm2f"
             "55eu6jzIVMg2x4tXocnyCyxtyg0cV_-fMtefACIIeJWu7fVKqQXlqRP0_FMS2LfMAtJF44Cl4iKgoWr9dAWR"
             "bjvvbCXUkFzDxnraOqAL33EX3P1uWIegFdmq1F2Cjv2S-qwREgWEZhxA"},
    KnownJwt{"PS256",
             "eyJhbGciOiJQUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODAsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.VDlkWTAjMCnHVXgQzqPF3yKjrVU3P9eggb"
             "grKjZCGcRbACySLp5v-LPwQXXh6lAtHVM1mHRd5B_9_RaTX6JuIab5eVfFtVDfdZLetKaBdDm-Rrrfw8ElsA"
             "IG9DRP7ViSQN_Xwi5wzL4RPU_Q4XYB_H1Zk-8ES_ppV6xrqffNbFzOGKTU5OQq41RcPReTN31ZWPy2PoW6EZ"
             "1qAPq2WTSPSQOHFkg7vMlvkPEgaQC7lC6hRc0ilxsJF9wdhfhWyBD9UY9-584WkHLqqogmsnNoq_1UgHeeQj"
             "LdAtu42Rm1RgzwXDo4CVAw_gtS1FmhDQvQsyPNEmXYjvEVgho7J5kmgQ"},
    KnownJwt{"PS384",
             "eyJhbGciOiJQUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.llz6ddwlKVE1ct8l2gkeuRPk1W1rhgC02G"
             "0ol2sB_dQc_3BIFGi1Du0swhSBpIEO_oUz0PMctongkuqHYiKhyLa9zkWTC1oKuKwaJsroKm4bjLBhqz1M9f"
             "pgSOnlSDyJGBveM6yzxhDC1-wxZ6DB5s6nklJiWjmXDECYIDs37TXZ3f_HMCJj0r3gTKtFQqjw0iM0TbHlfj"
             "i10Cte1kF3UKIfdh_Qlzk9u933CRBwaYpe36JxK3rott6xsDkq46kX3pQD3pkQlmYstm6ZpkVwP1xp-4_AJ7"
             "jvUYsAnvurSWaWozrfBGhIlEJKZrvN-WLUa-t24RNuJXG1p8A6Me348A"},
    KnownJwt{"PS512",
             "eyJhbGciOiJQUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.MNRYdDfzX71ESL4csii_gXcLy335KmixvM"
             "5MIYvv2WtJRrj37htDjtO__nZuATOvJno-7GmIaxE5DLk4qiAlFjSV15gMOAt-ia7ji8j8x2KEk_vDCN3WgW"
             "Ki-lK3rHlLQlV71jeZaFbXZMih-fySICCAvsiF1QvJKds_-0Qv2k8nafofM4QVsHsTrrpKbDql0hAXZTZTk9"
             "nsRnmmerEEF9qB8PUQq6Mhdq4ul7V9gf6fi-ei5nvi3ze9hSG9WdHXQw8eELuLYRhoqaAtAqhs4dJjDtGGtW"
             "UVfS7lvMBAfCPZ7DC9i1Ak-10S6_DZjXQz6TpLEAuXGGLrqiwgs_A92g"},
    KnownJwt{"ES256",
             "eyJhbGciOiJFUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.xkp4gmBKe3JC0CyPNVUX0hmTKXGU_MEw1c"
             "qtxFvSSRKLx5y-g3MMeI1YRSqFSmVUWNBlV1TG9V7Fs-9_81lfDQ"},
    KnownJwt{"ES384",
             "eyJhbGciOiJFUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.wSsiF0-ckyh02Jar3XyWF7lLnn8mNTMCb_"
             "342wbh6pO_ypox7Wxubf40tUukVj0iCdD-FMshw3WFQoaor7FSa1PJZdp4CwklbAOQp-rQpkjyf-omXLyM-1"
             "37Whi-DjSA"},
    KnownJwt{"ES512",
             "eyJhbGciOiJFUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.APBO2Ja3dsXXCCsplW8Lov8e2WtVvYA87g"
             "KsXRB7NEYDrzCc_DHck6VJJWe_i4SIADG1SvFiq2xQkWu72ozlAHW1ANZt1itdKMaFlxMYrKKwT3PBOyzqJt"
             "ytlZaQusWi0G95YcMpb8KsROl1FJb41XjVzfJYazyAoozK71OGmso2DdJd"},
    KnownJwt{"HS256",
             "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODEsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.YQiPLdA0_gZeqZRHj4Y_eJ4Uz_KlBjQyNa"
             "fowG5wbJo"},
    KnownJwt{"HS384",
             "eyJhbGciOiJIUzM4NCIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODIsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9._I4xqmaE_lAx2D8EGjYpvUpWPz5BnKHOs-"
             "aPy7W-GUZJHRcRsdIu1zAKpS1_PS9C"},
    KnownJwt{"HS512",
             "eyJhbGciOiJIUzUxMiIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODIsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.Cw1YxIc--1t36eXIqCZ0W7Q2xQHpA-I8uc"
             "vYqqWJZ5fAWiGYvNwxIV2uzQzg_tnrYDu7_PLqYRkMFlTsSwQE6A"},
    KnownJwt{"EdDSA",
             "eyJhbGciOiJFZERTQSIsInR5cCI6IkpXVCJ9.eyJleHAiOjE3OTgzMDQ2ODAsInJldmlzaW9uIjo2LCJ1c2V"
             "ybmFtZSI6Inpvw6sgXCJcdTAwM2NcdTAwMjZcdTAwM2VcXCJ9.XMjTQcpR9EmTleKeD_XdNVKuQhuFQ0VP65"
             "k74PxDomEO9VQKogfwQQiar3ocs2jpXJAHKaRPDCLb6JqTU-gdCQ"},
};

}  // namespace

TEST_CASE("The JWTs of other implementations are valid with every method", "[credentials]") {
  REQUIRE(kKnownJwts.size() == jwt_methods().size());
  for (const auto& [method, token] : kKnownJwts) {
    CAPTURE(method);
    const std::string_view type = find_jwt_method(method)->key_type;
    Tokens tokens(
        type.empty()
            ? jwt_options(method)
            : jwt_options(method, {.public_key = KeyFile{"pub-key", known_public_key(type)}}));
    CHECK(is_valid_for(tokens.check(token, "", kLogin), {"zo\xc3\xab \"<&>\\", 6}));
  }
}

// Python's hmac and struct modules made the simple tokens below, with the issue time kLogin.

TEST_CASE("A simple token has the documented format", "[credentials]") {
  const std::string token =
      "AQAAAAAAAAAHF5ec_jYqAAAAAQIDBAUGBwgJCgthbGljZQ.P"
      "dOyAVVuodfiaL6k3PAIiE7OjW8pvfJ-TeIuu9lGPHU";
  CHECK(is_valid_for(Tokens({}).check(token, "secret", kLogin + 5min - 1ns), {"alice", 7}));
  CHECK(Tokens({}).check(token, "secret", kLogin + 5min).outcome == Outcome::expired);
}

TEST_CASE("A simple token that is signed with the empty secret is never valid", "[credentials]") {
  const std::string token =
      "AQAAAAAAAAAHF5ec_jYqAAAAAQIDBAUGBwgJCgthbGljZQ.1"
      "oIrrNQPdA8wb08unmekV-GHdB-GmlvoZ6Q-cziG1SA";
  CHECK(Tokens({}).check(token, "", kLogin).outcome == Outcome::bad_signature);
}

}  // namespace kvstore::auth::test
