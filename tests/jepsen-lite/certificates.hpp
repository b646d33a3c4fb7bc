// Certificates for the members' peer ports, and the CAs that issue them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "support/certificates.hpp"

namespace raftkit::jepsen {

/// Keeps its files below a directory. Owner: one thread.
class Certificates {
 public:
  /// One for each address.
  Certificates(std::string directory, std::vector<std::string> addresses);

  /// What makes a member use its own.
  void add_flags(std::size_t member, std::map<std::string, std::string>& flags) const;

  /// A new pair over the old one.
  void renew(std::size_t member) { issue(member, authority_); }
  /// A pair that the others do not trust.
  void spoil(std::size_t member) { issue(member, stranger_); }
  /// Another authority is trusted beside the present one, and makes the certificates from now on.
  void begin_change_of_authority();
  /// The one before is trusted no more.
  void end_change_of_authority();

 private:
  [[nodiscard]] std::string path(const std::string& name) const { return directory_ + "/" + name; }
  [[nodiscard]] test::Issued make_authority();
  void issue(std::size_t member, const test::Issued& authority);
  /// A member never reads half of the file.
  void replace(const std::string& name, const std::string& text) const;

  std::string directory_;
  std::vector<std::string> addresses_;
  test::Pki pki_;
  int authorities_ = 0;
  test::Issued authority_;
  test::Issued stranger_;
};

}  // namespace raftkit::jepsen
