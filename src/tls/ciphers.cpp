#include "tls/ciphers.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include <openssl/ssl.h>

namespace raftkit::tls {

namespace {

constexpr std::string_view kAllOfTls12 = "ECDHE+AESGCM:ECDHE+CHACHA20";
/// OpenSSL's own, but in the order of Go, and so of etcd: the first one costs least.
constexpr std::string_view kAllOfTls13 =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";

/// Go knows these, and most builds of OpenSSL do not.
constexpr std::array<std::string_view, 5> kObsoleteSuites = {"TLS_RSA_WITH_RC4_128_SHA",
                                                             "TLS_RSA_WITH_3DES_EDE_CBC_SHA",
                                                             "TLS_ECDHE_ECDSA_WITH_RC4_128_SHA",
                                                             "TLS_ECDHE_RSA_WITH_RC4_128_SHA",
                                                             "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"};

void append(std::string& list, std::string_view name) {
  if (!list.empty()) list += ':';
  list += name;
}

/// A recorded connection cannot be read later, and what was changed on the way is noticed.
bool is_strong(std::string_view name) {
  return name.starts_with("TLS_ECDHE_") && (name.contains("_GCM_") || name.contains("_CHACHA20_"));
}

/// Go has a second name for two of them.
std::string standard_name(const std::string& name) {
  return name.ends_with("_CHACHA20_POLY1305") ? name + "_SHA256" : name;
}

}  // namespace

Result<Ciphers> choose_ciphers(const std::vector<std::string>& names) {
  Ciphers chosen;
  for (const std::string& given : names) {
    const std::string name = standard_name(given);
    const std::string_view known = OPENSSL_cipher_name(name.c_str());
    if (known == "(NONE)" && std::count(kObsoleteSuites.begin(), kObsoleteSuites.end(), name) == 0)
      return Error(Errc::invalid_option,
                   "--cipher-suites: there is no cipher suite \"" + given +
                       "\": use names such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256");
    if (!name.contains("_WITH_")) {
      append(chosen.tls_1_3, known);
    } else if (is_strong(name)) {
      append(chosen.tls_1_2, known);
    } else {
      chosen.weak.push_back(given);
    }
  }
  if (chosen.tls_1_2.empty() && chosen.tls_1_3.empty() && !names.empty())
    return Error(Errc::invalid_option,
                 "--cipher-suites: all cipher suites are weak: add one with ECDHE and either GCM "
                 "or CHACHA20");
  if (names.empty()) chosen.tls_1_2 = kAllOfTls12;
  if (names.empty()) chosen.tls_1_3 = kAllOfTls13;
  return chosen;
}

}  // namespace raftkit::tls
