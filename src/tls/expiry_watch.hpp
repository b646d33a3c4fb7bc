// An ExpirySink that remembers the certificates in use, for the status of a member.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "raftkit/tls_options.hpp"

namespace raftkit::tls {

/// It passes the dates on to the application's sink. Thread-safe.
class ExpiryWatch final : public ExpirySink {
 public:
  struct Certificate {
    std::string file;
    std::chrono::sys_seconds warns_from;
    std::chrono::sys_seconds until;
  };

  /// `next` may be null.
  explicit ExpiryWatch(std::shared_ptr<ExpirySink> next) : next_(std::move(next)) {}

  void set_expiry(CertificateRole role, std::chrono::sys_seconds not_after) override {
    if (next_ != nullptr) next_->set_expiry(role, not_after);
  }
  void set(std::vector<Certificate> certificates) {
    const std::lock_guard lock(mutex_);
    certificates_ = std::move(certificates);
  }
  [[nodiscard]] std::vector<Certificate> certificates() const {
    const std::lock_guard lock(mutex_);
    return certificates_;
  }

 private:
  const std::shared_ptr<ExpirySink> next_;
  mutable std::mutex mutex_;  // guards certificates_
  std::vector<Certificate> certificates_;
};

}  // namespace raftkit::tls
