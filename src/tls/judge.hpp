// Whether the certificate of the other side is taken.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raftkit/tls_options.hpp"

#include "tls/handles.hpp"

namespace raftkit::tls {

/// What is asked of a certificate beyond what OpenSSL asks. Never changes.
struct Rules {
  std::vector<std::string> allowed_cns;
  std::vector<std::string> allowed_hostnames;
  std::vector<CrlPtr> withdrawn;
};

/// Whether the certificate is for this host, a name or an address.
[[nodiscard]] bool is_for(X509& certificate, const std::string& host);

/// "CN=etcd1", as far as a certificate tells.
[[nodiscard]] std::string subject_of(X509& certificate);

/// Judges the certificates of one connection. Owner: the connection.
class Judge {
 public:
  explicit Judge(std::shared_ptr<const Rules> rules) : rules_(std::move(rules)) {}

  /// Called for each certificate of the chain, from the authority on; `is_good`: OpenSSL takes it.
  [[nodiscard]] bool takes(bool is_good, X509_STORE_CTX* store);
  [[nodiscard]] const std::string& why_refused() const { return why_; }

 private:
  [[nodiscard]] bool is_withdrawn(X509& certificate) const;
  [[nodiscard]] bool is_allowed(X509& certificate) const;

  std::shared_ptr<const Rules> rules_;
  std::string why_;
};

}  // namespace raftkit::tls
