// The TLS credentials in use, which are reloaded when their files change.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raftkit/log_sink.hpp"

#include "tls/credentials.hpp"
#include "tls/expiry.hpp"
#include "tls/file_stamp.hpp"

namespace raftkit::tls {

/// Owner: the object that holds it.
class CredentialStore {
 public:
  CredentialStore(TlsOptions options, std::shared_ptr<LogSink> log)
      : options_(std::move(options)), log_(std::move(log)) {}

  /// Reads the files for the first time. As in etcd, an expired certificate only causes a warning.
  /// Errors: invalid_option, naming the file or the value.
  [[nodiscard]] Result<void> open(WallTime now);
  /// Reloads the files if they have changed or the last attempt failed, and warns about expiry. If
  /// the new files cannot be used, the previous credentials stay in use. Call it only after open().
  void refresh(WallTime now);

  /// Returns null until open() has succeeded.
  [[nodiscard]] const Credentials* current() const { return credentials_.get(); }
  /// Returns why the files cannot take the place of current().
  [[nodiscard]] const std::optional<std::string>& failure() const { return failure_; }

 private:
  [[nodiscard]] std::vector<FileStamp> look() const;
  [[nodiscard]] Result<void> reload();
  [[nodiscard]] Result<void> check_dates_of_replacements(WallTime now) const;

  TlsOptions options_;
  std::shared_ptr<LogSink> log_;
  std::shared_ptr<Credentials> credentials_;
  std::vector<FileStamp> stamps_;  ///< of the files that credentials_ came from
  ExpiryWarnings warnings_;
  std::optional<std::string> failure_;  ///< the logged error of the last reload
};

}  // namespace raftkit::tls
