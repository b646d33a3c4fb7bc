// Foresees what the next connection and the next start would make of the TLS files.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "raftkit/tls_options.hpp"

namespace raftkit::tls {

class CredentialStore;
struct Rules;

/// It reads the files by itself, so it needs nothing from the port that uses them. Owner: one
/// thread at a time.
class Forecast {
 public:
  struct Certificate {
    std::string file;
    std::chrono::sys_seconds warns_from;
    std::chrono::sys_seconds until;
  };
  struct Outlook {
    std::vector<Certificate> certificates = {};  ///< that are in use
    std::string unreadable = {};                 ///< why a start would fail, or nothing
    std::string refusal = {};                    ///< why the peers would refuse them, or nothing
  };

  /// `hosts` are the names or addresses at which peers call this member with TLS.
  Forecast(TlsOptions options, std::vector<std::string> hosts);

  /// It may block.
  [[nodiscard]] const Outlook& look(std::chrono::sys_seconds now);

 private:
  void try_peers();

  const std::vector<std::string> hosts_;
  std::shared_ptr<CredentialStore> store_;
  std::shared_ptr<const Rules> tried_;  // Each reading of the files makes new rules.
  std::chrono::sys_seconds tried_at_ = {};
  bool has_passed_ = false;
  Outlook outlook_;
};

}  // namespace raftkit::tls
