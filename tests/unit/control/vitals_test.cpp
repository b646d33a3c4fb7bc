// What a member finds out about its disks, its TLS files and its earlier processes.
#include "control/vitals.hpp"

#include <filesystem>

#include "support/certificates.hpp"
#include "support/results.hpp"
#include "support/temporary_directory.hpp"

namespace raftkit::test::vitals {

using namespace std::chrono_literals;
using control::Code;
using control::Vitals;
using Codes = std::vector<Code>;

struct Watched {
  Watched() {
    member.data_dir = directory.path();
    std::filesystem::create_directory(member.data_dir + "/member");
  }

  Vitals& start() {
    vitals.emplace(member, sources).logbook().note_start(now);
    return *vitals;
  }
  Codes codes(std::chrono::seconds later = 0s, const std::optional<placement::DiskUse>& disk = {}) {
    vitals->measure();
    vitals->add_to(details = {}, disk, now + later);
    Codes all;
    std::ranges::transform(details.findings, std::back_inserter(all), &control::Finding::code);
    return all;
  }

  TemporaryDirectory directory;
  config::MemberOptions member;
  Vitals::Sources sources;
  const Vitals::Time now = Vitals::now();
  std::optional<Vitals> vitals;
  control::HostDetails details;
};

TEST_CASE_METHOD(Watched,
                 "The third unclean start is a warning, for an hour or until a clean stop") {
  for (int starts = 0; starts < 3; ++starts) {
    start();
    CHECK(codes().empty());
  }

  start();

  CHECK(codes(1h) == Codes{Code::unclean_starts});
  CHECK(details.findings.at(0).seconds == 3'600U);
  CHECK(codes(1h + 1s).empty());
  CHECK(codes(-1s).empty());
  vitals->logbook().note_clean_stop();
  start();
  CHECK(codes().empty());
}

TEST_CASE_METHOD(Watched, "The time of the last backup outlasts the process") {
  start();
  codes();
  CHECK_FALSE(details.backup_seconds);
  vitals->logbook().note_backup(now - 50s);
  vitals->logbook().note_backup(now - 5s);

  start();

  codes();
  CHECK(details.backup_seconds == 5U);
  codes(-1min);
  CHECK(details.backup_seconds == 0U);
}

TEST_CASE_METHOD(Watched, "Each disk is judged by its own limit, and the worst is named") {
  constexpr std::uint64_t huge = std::uint64_t{1} << 60;
  sources.disk = &storage::posix_disk();
  sources.max_disk_use = 100;
  start();

  CHECK(codes(0s, placement::DiskUse{7, 7}).empty());
  CHECK(details.free_bytes == 7U);
  CHECK(codes(0s, placement::DiskUse{huge, 1}).empty());
  CHECK(details.free_bytes.value() < huge);
  CHECK(codes(1s, placement::DiskUse{huge, huge + 1}) == Codes{Code::disk_low});
  CHECK(details.free_bytes == huge);
  codes(9s, placement::DiskUse{huge, huge + 1});
  CHECK(details.findings.at(0).seconds == 8U);
}

/// A member with TLS, whose certificate its own bundle accepts.
struct Encrypted : Watched {
  Encrypted() {
    tls = pki.showing(pki.make(form, &ca));
    tls.trusts_any_server = false;
    tls.trusted_ca_file = pki.save(certificate_text(ca));
    sources.peer_urls = {"http://plain:1", "https://proxy:1", "https://here:1"};
    member.status_tls = pki.showing(pki.make({}));
    start();
    REQUIRE(codes().empty());
  }

  void put(const std::string& path, const std::string& text) {
    std::filesystem::rename(pki.save(text), path);
  }
  Codes renew(const Issued& issuer) {
    const Issued next = pki.make(form, &issuer);
    put(tls.cert_file, certificate_text(next));
    CHECK(codes().back() == Code::certificates_kept);
    put(tls.key_file, key_text(next));
    return codes();
  }

  Pki pki;
  const Issued ca = pki.make_ca("CN=ca");
  const Issued other_ca = pki.make_ca("CN=other");
  CertificateForm form{.extensions = {{"subjectAltName", "DNS:here"}}};
  TlsOptions& tls = sources.peer_tls;
};

TEST_CASE_METHOD(Encrypted, "A certificate of a new CA is a problem until the bundle has that") {
  CHECK(renew(other_ca) == Codes{Code::certificate_refused});
  CHECK(codes(24h * 400).front() == Code::certificate_expired);
  CHECK(std::ranges::count(codes(24h * 400), Code::certificate_refused) == 0);
  put(tls.trusted_ca_file, certificate_text(other_ca));
  CHECK(codes().empty());
  CHECK(codes(24h * 360).front() == Code::certificate_expires);
}

TEST_CASE_METHOD(Encrypted, "A certificate needs a name at which the peers call with TLS") {
  form.extensions = {{"subjectAltName", "DNS:plain"}};
  CHECK(renew(ca) == Codes{Code::certificate_refused});
}

TEST_CASE_METHOD(Encrypted, "A member whose bundle has never had its own CA is not judged") {
  put(tls.trusted_ca_file, certificate_text(other_ca));
  start();
  CHECK(codes().empty());
  CHECK(renew(ca).empty());
}

TEST_CASE_METHOD(Encrypted, "A member could not start again without the status port's key") {
  std::filesystem::remove(member.status_tls.key_file);
  CHECK(codes() == Codes{Code::certificates_kept});
}

TEST_CASE_METHOD(Watched, "A job that has ignored its token for 30 seconds is a problem") {
  std::map<GroupId, std::chrono::seconds> jobs{{GroupId{3}, 29s}};
  start().watch([&] { return jobs; });
  CHECK(codes().empty());

  jobs[GroupId{2}] = 30s;

  CHECK(codes() == Codes{Code::job_overdue});
  CHECK_THAT(details.findings.at(0).text, Catch::Contains("of group 2 has"));
  CHECK(details.findings.at(0).seconds == 30U);
}

}  // namespace raftkit::test::vitals
