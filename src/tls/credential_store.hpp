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
  CredentialStore(TlsOptions options, std::shared_ptr<LogSink> log);

  /// Reads the files for the first time. As in etcd, an expired certificate only causes a warning.
  /// Errors: invalid_option, naming the file or the value.
  [[nodiscard]] Result<void> open(WallTime now);
  /// Reloads each part whose files have changed or could not be used, and warns about expiry. A
  /// part that cannot be used stays as it was. Call it only after open().
  void refresh(WallTime now);

  /// Returns null until open() has succeeded.
  [[nodiscard]] const Credentials* current() const { return credentials_.get(); }
  /// Returns why the files cannot take the place of current().
  [[nodiscard]] std::optional<std::string> failure() const;

 private:
  /// Parts that share a file, and so are reloaded together.
  struct Source {
    std::vector<Part> parts;
    std::vector<std::string> files;
    std::vector<FileStamp> stamps;  ///< at the last attempt
    std::optional<std::string> failure;

    /// Takes the stamps, and returns whether they have changed.
    bool look();
  };

  [[nodiscard]] Result<void> reload(const Source& source, WallTime now);
  [[nodiscard]] Result<void> check_dates(const Material& next, WallTime now) const;
  [[nodiscard]] Result<void> check_own_trust(const Material& next) const;
  void announce();

  TlsOptions options_;
  std::shared_ptr<LogSink> log_;
  std::vector<Source> sources_;
  std::shared_ptr<Credentials> credentials_;
  ExpiryWarnings warnings_;
};

}  // namespace raftkit::tls
