// The translation of etcd's cipher suite names into OpenSSL's cipher lists.
#pragma once

#include <string>
#include <vector>

#include "raftkit/result.hpp"

namespace raftkit::tls {

/// Cipher lists in OpenSSL's syntax. A list is empty if no suite of its TLS version was chosen.
struct Ciphers {
  std::string tls_1_2;
  std::string tls_1_3;
  std::vector<std::string> weak;  ///< the weak suites that were ignored
};

/// Errors: invalid_option if a name is unknown or all suites are weak.
[[nodiscard]] Result<Ciphers> choose_ciphers(const std::vector<std::string>& names);

}  // namespace raftkit::tls
