// Certificates for the members' peer ports, and the CAs that issue them.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace raftkit::jepsen {

/// Made by openssl, below a directory. Owner: one thread.
class Certificates {
 public:
  /// One for each address. Throws Unavailable.
  Certificates(std::string directory, std::vector<std::string> addresses);

  /// What makes a member use its own.
  void add_flags(std::size_t member, std::map<std::string, std::string>& flags) const;

  /// A new pair over the old one.
  void renew(std::size_t member) { issue(member, authority()); }
  /// A pair that the others do not trust.
  void spoil(std::size_t member) { issue(member, "stranger"); }
  /// Another authority is trusted beside the present one, and makes the certificates from now on.
  void begin_change_of_authority();
  /// The one before is trusted no more.
  void end_change_of_authority();

 private:
  [[nodiscard]] std::string path(const std::string& name) const { return directory_ + "/" + name; }
  [[nodiscard]] std::string authority() const { return "authority" + std::to_string(authority_); }
  void make_authority(const std::string& name);
  void trust(const std::vector<std::string>& authorities);
  void issue(std::size_t member, const std::string& authority);
  void openssl(std::vector<std::string> words) const;

  std::string directory_;
  std::vector<std::string> addresses_;
  int authority_ = 0;
};

}  // namespace raftkit::jepsen
