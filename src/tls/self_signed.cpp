#include <array>
#include <cerrno>
#include <chrono>
#include <fcntl.h>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <unistd.h>
#include <utility>

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "raftkit/tls_options.hpp"

#include "tls/names.hpp"
#include "tls/pem.hpp"

namespace raftkit {

namespace {

constexpr int kReadableByOwner = 0600;
constexpr long kVersion3 = 2;

Error io_error(const std::string& path, int error) {
  return {Errc::io_error, path + ": " + std::system_category().message(error)};
}

/// Others must not read the key, not even for a moment.
Result<void> write_file(const std::string& path, std::string_view content) {
  const std::string draft = path + ".new";
  const int file =
      ::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kReadableByOwner);
  if (file < 0) return io_error(draft, errno);
  const ssize_t written = ::write(file, content.data(), content.size());
  const int error = written < 0 ? errno : ENOSPC;
  ::close(file);
  if (written != static_cast<ssize_t>(content.size())) return io_error(draft, error);
  if (::rename(draft.c_str(), path.c_str()) != 0) return io_error(path, errno);
  return {};
}

std::string names_of(std::span<const std::string> hosts) {
  std::string names;
  for (const std::string& host : hosts) {
    if (host.empty()) continue;  // that of a Unix domain socket
    names +=
        (names.empty() ? "" : ",") + std::string(tls::is_ip_address(host) ? "IP:" : "DNS:") + host;
  }
  return names;
}

void add_extension(X509& certificate, int kind, const std::string& value) {
  if (value.empty()) return;
  X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, kind, value.c_str());
  if (extension == nullptr) return;
  X509_add_ext(&certificate, extension, -1);
  X509_EXTENSION_free(extension);
}

tls::CertificatePtr make_certificate(EVP_PKEY& key,
                                     std::span<const std::string> hosts,
                                     std::chrono::years validity) {
  tls::CertificatePtr certificate(X509_new());
  X509_set_version(certificate.get(), kVersion3);
  std::array<unsigned char, 16> serial{};
  RAND_bytes(serial.data(), serial.size());
  serial.front() &= 0x7f;  // positive
  BIGNUM* const number = BN_bin2bn(serial.data(), serial.size(), nullptr);
  BN_to_ASN1_INTEGER(number, X509_get_serialNumber(certificate.get()));
  BN_free(number);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), 0);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), std::chrono::seconds(validity).count());
  X509_NAME* const name = X509_get_subject_name(certificate.get());
  constexpr std::string_view organisation = tls::kGeneratedOrganisation;
  X509_NAME_add_entry_by_txt(name,
                             "O",
                             MBSTRING_UTF8,
                             reinterpret_cast<const unsigned char*>(organisation.data()),
                             static_cast<int>(organisation.size()),
                             -1,
                             0);
  X509_set_issuer_name(certificate.get(), name);
  X509_set_pubkey(certificate.get(), &key);
  add_extension(*certificate, NID_key_usage, "critical,digitalSignature");
  add_extension(*certificate, NID_ext_key_usage, "serverAuth,clientAuth");
  add_extension(*certificate, NID_subject_alt_name, names_of(hosts));
  if (X509_sign(certificate.get(), &key, EVP_sha256()) == 0) return nullptr;
  return certificate;
}

std::string text_in(BIO& bio) {
  char* data = nullptr;
  const auto size = BIO_get_mem_data(&bio, &data);
  return {data, static_cast<std::size_t>(size)};
}

Result<void> make_pair(const TlsOptions& paths,
                       std::span<const std::string> hosts,
                       std::chrono::years validity) {
  const tls::KeyPtr key(EVP_EC_gen("P-256"));
  const auto certificate = key == nullptr ? nullptr : make_certificate(*key, hosts, validity);
  const tls::BioPtr key_text(BIO_new(BIO_s_mem()));
  const tls::BioPtr text(BIO_new(BIO_s_mem()));
  const bool is_made =
      certificate != nullptr && PEM_write_bio_X509(text.get(), certificate.get()) == 1 &&
      PEM_write_bio_PrivateKey(key_text.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr) ==
          1;
  if (!is_made)
    return Error(Errc::io_error, "cannot create a self-signed certificate: " + tls::last_error());
  if (auto written = write_file(paths.key_file, text_in(*key_text)); !written) return written;
  return write_file(paths.cert_file, text_in(*text));
}

/// Also of one that a power cut has left half written, it makes another one.
bool is_usable(const TlsOptions& paths) {
  const auto certificates = tls::read_certificates(paths.cert_file);
  const auto key = tls::read_key(paths.key_file);
  return certificates && key &&
         X509_check_private_key(certificates->front().get(), key->get()) == 1 &&
         X509_cmp_current_time(X509_get0_notAfter(certificates->front().get())) > 0;
}

}  // namespace

Result<TlsOptions> with_own_certificate(TlsOptions options,
                                        const std::string& directory,
                                        std::span<const std::string> hosts,
                                        std::uint64_t years) {
  std::error_code failed;
  std::filesystem::create_directories(directory, failed);
  if (failed) return io_error(directory, failed.value());
  options.cert_file = directory + "/cert.pem";
  options.key_file = directory + "/key.pem";
  options.trusts_any_server = true;
  const bool is_there = is_usable(options);
  ERR_clear_error();
  if (is_there) return options;
  if (auto made = make_pair(options, hosts, std::chrono::years(years)); !made) return made.error();
  return options;
}

}  // namespace raftkit
