// Certificates and keys as people save them.
#include "tls/pem.hpp"

#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <catch2/catch.hpp>
#include <openssl/pem.h>

#include "raftkit/tls_options.hpp"

#include "support/certificates.hpp"
#include "support/temporary_directory.hpp"
#include "tls/names.hpp"

namespace raftkit::tls::pem_test {

namespace {

std::string read(const std::string& path) {
  std::ostringstream content;
  content << std::ifstream(path, std::ios::binary).rdbuf();
  return content.str();
}

/// A directory with a pair, and with what is made of it.
struct Files {
  Files() : options(with_own_certificate({}, directory.path(), {}, 1).value()) {}

  [[nodiscard]] std::string save(const std::string& content) const {
    std::string path = directory / "saved.pem";
    std::ofstream(path, std::ios::binary) << content;
    return path;
  }

  test::TemporaryDirectory directory;
  TlsOptions options;
};

std::string with_windows_line_ends(std::string text) {
  for (std::size_t at = 0; (at = text.find('\n', at)) != std::string::npos; at += 2)
    text.insert(at, 1, '\r');
  return text;
}

std::string replaced(std::string text, const std::string& old, const std::string& by) {
  for (std::size_t at = 0; (at = text.find(old, at)) != std::string::npos; at += by.size())
    text.replace(at, old.size(), by);
  return text;
}

std::string as_utf16(const std::string& text) {
  std::string wide = "\xff\xfe";
  for (const char character : text)
    wide.append({character, '\0'});
  return wide;
}

template <class Read>
std::string refusal(const Read& read_it, const std::string& path) {
  const auto found = read_it(path);
  return found ? "accepted" : found.error().message();
}

bool mentions(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

}  // namespace

TEST_CASE("A certificate is read however an editor has saved it", "[tls]") {
  const Files files;
  const std::string clean = read(files.options.cert_file);
  // Without `as` they would be kept as references to what is gone by then.
  const std::string text = GENERATE_COPY(as<std::string>(),
                                         clean,
                                         with_windows_line_ends(clean),
                                         "\xef\xbb\xbf" + clean,
                                         as_utf16(clean),
                                         replaced(clean, "\n", "\n    "),
                                         replaced(clean, "\n", " \n\n"),
                                         replaced(clean, "\n", "\r"),
                                         "0 s:CN=a\n" + clean,
                                         "\n\n  a remark\n" + clean + "\n\n",
                                         clean.substr(0, clean.size() - 1));
  CHECK(refusal(read_certificates, files.save(text)) == "accepted");
}

TEST_CASE("All certificates of a chain are read", "[tls]") {
  const Files files;
  const std::string one = read(files.options.cert_file);
  const std::string mark = "\xef\xbb\xbf";
  CHECK(read_certificates(files.save(one + one)).value().size() == 2);
  CHECK(read_certificates(files.save(mark + one + mark + one)).value().size() == 2);
  CHECK(read_certificates(files.save(one.substr(0, one.size() - 1) + one)).value().size() == 2);
}

TEST_CASE("A key is found beside certificates and EC parameters, under any label", "[tls]") {
  const Files files;
  const std::string certificate = read(files.options.cert_file);
  const std::string key = read(files.options.key_file);
  const std::string parameters =
      "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n";

  const std::array orders = {key + certificate, certificate + parameters + key};
  for (const std::string& both : orders) {
    CHECK(refusal(read_key, files.save(both)) == "accepted");
    CHECK(refusal(read_certificates, files.save(both)) == "accepted");
  }
  CHECK(refusal(read_key, files.save(replaced(key, "PRIVATE", "RSA PRIVATE"))) == "accepted");
  CHECK(refusal(read_key, files.save(with_windows_line_ends(key))) == "accepted");
}

TEST_CASE("CRLs are read in PEM and in DER, and not if one is cut short", "[tls]") {
  const Files files;
  test::Pki pki;
  const auto ca = pki.make_ca("CN=ca");
  const std::string crl =
      test::crl_text(ca, ca, GENERATE(test::Encoding::pem, test::Encoding::der));

  CHECK(read_crls(files.save(crl)).value().size() == 1);
  CHECK(read_crls(files.save(crl + crl)).value().size() == 2);
  CHECK(mentions(refusal(read_crls, files.save(crl + crl.substr(0, crl.size() / 2))), "CRL"));
}

TEST_CASE("A file that is not what it should be is refused with what it is", "[tls]") {
  const Files files;
  const std::string certificate = read(files.options.cert_file);
  CHECK(mentions(refusal(read_certificates, files.options.key_file), "PRIVATE KEY"));
  CHECK(mentions(refusal(read_key, files.options.cert_file), "CERTIFICATE"));
  CHECK(mentions(refusal(read_crls, files.options.cert_file), "CERTIFICATE"));
  CHECK(mentions(refusal(read_certificates, files.directory / "none"), "No such file"));
  CHECK(mentions(refusal(read_certificates, files.save("")), "empty"));
  CHECK(mentions(refusal(read_certificates, files.save("\x30\x82\x01")), "DER"));
  CHECK(refusal(read_certificates, files.save(certificate.substr(0, certificate.size() / 2))) !=
        "accepted");
  CHECK(refusal(read_certificates,
                files.save(certificate + certificate.substr(0, certificate.size() / 2))) !=
        "accepted");
}

TEST_CASE("A key with a password is refused, and OpenSSL does not ask for it", "[tls]") {
  const Files files;
  const auto key = read_key(files.options.key_file);
  REQUIRE(key);
  const BioPtr text(BIO_new(BIO_s_mem()));
  std::string password = "secret";
  REQUIRE(PEM_write_bio_PKCS8PrivateKey(text.get(),
                                        key->get(),
                                        EVP_aes_128_cbc(),
                                        password.data(),
                                        static_cast<int>(password.size()),
                                        nullptr,
                                        nullptr) == 1);
  char* data = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &data);
  CHECK(mentions(refusal(read_key, files.save({data, static_cast<std::size_t>(size)})),
                 "openssl pkey -in"));
}

TEST_CASE("A certificate of its own that cannot be written is an error that names the file",
          "[tls]") {
  const test::TemporaryDirectory directory;
  const std::string in_the_way = GENERATE(as<std::string>(), "key.pem.new", "key.pem", "cert.pem");
  std::filesystem::create_directories(directory / in_the_way + "/content");

  const auto made = with_own_certificate({}, directory.path(), {}, 1);

  REQUIRE_FALSE(made);
  CHECK(mentions(made.error().message(), in_the_way + ": Is a directory"));
}

TEST_CASE("A certificate of its own names the hosts that it is given, and no empty one", "[tls]") {
  const test::TemporaryDirectory directory;
  const std::vector<std::string> hosts = {"a.example", "", "::1"};

  const auto made = with_own_certificate({}, directory.path(), hosts, 1).value();

  CHECK(hosts_of(*read_certificates(made.cert_file).value().front()) ==
        std::vector<std::string>{"a.example", "::1"});
}

TEST_CASE("A certificate of its own is kept, and made again when it cannot be used", "[tls]") {
  const Files files;
  const std::string first = read(files.options.cert_file);
  const auto again = [&] {
    return read(with_own_certificate({}, files.directory.path(), {}, 1).value().cert_file);
  };
  CHECK(again() == first);
  std::ofstream(files.options.key_file) << "half of a k";
  CHECK(again() != first);
}

}  // namespace raftkit::tls::pem_test
