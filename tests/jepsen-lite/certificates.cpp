#include "jepsen-lite/certificates.hpp"

#include <filesystem>
#include <fstream>

#include "jepsen-lite/machines.hpp"

namespace raftkit::jepsen {

namespace {

const std::string kBundle = "trusted.pem";

/// A member whose clock has jumped back would rightly refuse a certificate that begins now.
test::CertificateForm valid_on_every_clock() {
  return {.from = -(kLongestClockJump + std::chrono::hours(1))};
}

}  // namespace

Certificates::Certificates(std::string directory, std::vector<std::string> addresses)
    : directory_(std::move(directory)), addresses_(std::move(addresses)) {
  std::filesystem::create_directories(directory_);
  authority_ = make_authority();
  stranger_ = make_authority();
  replace(kBundle, test::certificate_text(authority_));
  for (std::size_t member = 0; member < addresses_.size(); ++member)
    renew(member);
}

void Certificates::add_flags(std::size_t member, std::map<std::string, std::string>& flags) const {
  flags["peer-cert-file"] = path("n" + std::to_string(member) + ".pem");
  flags["peer-key-file"] = path("n" + std::to_string(member) + ".key");
  flags["peer-trusted-ca-file"] = path(kBundle);
}

void Certificates::begin_change_of_authority() {
  const std::string before = test::certificate_text(authority_);
  authority_ = make_authority();
  replace(kBundle, before + test::certificate_text(authority_));
}

void Certificates::end_change_of_authority() {
  replace(kBundle, test::certificate_text(authority_));
}

test::Issued Certificates::make_authority() {
  return pki_.make_ca("CN=authority" + std::to_string(authorities_++), valid_on_every_clock());
}

void Certificates::issue(std::size_t member, const test::Issued& authority) {
  const std::string name = "n" + std::to_string(member);
  test::CertificateForm form = valid_on_every_clock();
  form.subject = "CN=" + name;
  form.extensions["subjectAltName"] = "IP:" + addresses_[member];
  const test::Issued issued = pki_.make(form, &authority);
  replace(name + ".key", test::key_text(issued));
  replace(name + ".pem", test::certificate_text(issued));
}

void Certificates::replace(const std::string& name, const std::string& text) const {
  const std::string fresh = path("fresh");
  std::ofstream(fresh) << text;
  std::filesystem::rename(fresh, path(name));
}

}  // namespace raftkit::jepsen
