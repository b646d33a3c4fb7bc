#include "tls/pem.hpp"

#include <algorithm>
#include <cerrno>
#include <sstream>
#include <string_view>
#include <system_error>

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/small_file.hpp"
#include "base/text/text.hpp"

namespace raftkit::tls {

namespace {

constexpr std::string_view kPemBegin = "-----BEGIN ";

Error unusable(const std::string& path, const std::string& why) {
  return {Errc::invalid_option, path + " cannot be used: " + why};
}

Result<std::string> read_bytes(const std::string& path) {
  constexpr std::size_t most_mib = 256;  // A CRL can be large.
  auto content = base::read_small_file(path, most_mib);
  if (!content) return unusable(path, content.error().message());
  if (content->empty()) return unusable(path, "it is empty");
  return content;
}

/// Undoes what editors, templates and `cat` do to PEM, and OpenSSL would refuse or skip: UTF-16,
/// byte order marks, indentation, empty lines, and a block that begins on the last line of another.
std::string normal_pem(std::string text) {
  std::erase_if(text,
                [](char byte) { return byte == '\0' || static_cast<unsigned char>(byte) > 0x7f; });
  std::replace(text.begin(), text.end(), '\r', '\n');
  for (std::size_t at = 0; (at = text.find(kPemBegin, at)) != std::string::npos; at += 2)
    text.insert(at, 1, '\n');
  std::string normal;
  for (const std::string_view line : config::split(text, '\n')) {
    if (const auto content = config::trim_space(line); !content.empty())
      normal.append(content).append("\n");
  }
  return normal;
}

/// DER begins with a SEQUENCE.
bool looks_like_der(const std::string& bytes) {
  return bytes.starts_with('\x30') && !bytes.contains(kPemBegin);
}

/// A block with a password would make OpenSSL ask for it at the terminal.
int no_password(char* /*room*/, int /*size*/, int /*writes*/, void* /*unused*/) {
  return -1;
}

BioPtr reader_of(const std::string& text) {
  return BioPtr(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

struct Wanted {
  std::string_view name;
  std::string_view converter;  ///< the command of openssl that converts it from DER
};

std::string why_not(const std::string& bytes, const Wanted& wanted) {
  std::string expected = "expected " + std::string(wanted.name);
  if (looks_like_der(bytes))
    return expected + ", but the file looks like DER: convert it with openssl " +
           std::string(wanted.converter) + " -inform der";
  const std::string text = normal_pem(bytes);
  const auto begin = text.find(kPemBegin);
  if (begin == std::string::npos) return expected;
  const auto name = begin + kPemBegin.size();
  return expected + ", but found a PEM block that is damaged or of another type: " +
         text.substr(name, text.find_first_of("-\n", name) - name);
}

/// All blocks that `read`, one of OpenSSL's functions, is for; none if one of them is damaged.
template <class Pointer, class Read>
std::vector<Pointer> parse_pem(const std::string& bytes, const Read& read) {
  const std::string text = normal_pem(bytes);
  const BioPtr reader = reader_of(text);
  std::vector<Pointer> found;
  while (Pointer next{read(reader.get(), nullptr, no_password, nullptr)})
    found.push_back(std::move(next));
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) found.clear();
  ERR_clear_error();
  return found;
}

/// Errors: invalid_option: one of them is damaged.
Result<std::vector<CrlPtr>> parse_der_crls(const std::string& path, const std::string& bytes) {
  const BioPtr reader = reader_of(bytes);
  std::vector<CrlPtr> crls;
  while (BIO_ctrl_pending(reader.get()) > 0) {
    if (crls.emplace_back(d2i_X509_CRL_bio(reader.get(), nullptr)) == nullptr)
      return unusable(path, "it looks like DER, but is not a complete CRL: " + last_error());
  }
  return crls;
}

}  // namespace

Result<std::vector<CertificatePtr>> read_certificates(const std::string& path) {
  const auto bytes = read_bytes(path);
  if (!bytes) return bytes.error();
  auto certificates = parse_pem<CertificatePtr>(*bytes, PEM_read_bio_X509);
  if (certificates.empty()) return unusable(path, why_not(*bytes, {"certificates in PEM", "x509"}));
  return certificates;
}

Result<std::vector<CrlPtr>> read_crls(const std::string& path) {
  const auto bytes = read_bytes(path);
  if (!bytes) return bytes.error();
  if (looks_like_der(*bytes)) return parse_der_crls(path, *bytes);
  auto crls = parse_pem<CrlPtr>(*bytes, PEM_read_bio_X509_CRL);
  if (crls.empty()) return unusable(path, why_not(*bytes, {"CRLs in PEM or DER", "crl"}));
  return crls;
}

Result<KeyPtr> read_key(const std::string& path) {
  const auto bytes = read_bytes(path);
  if (!bytes) return bytes.error();
  const std::string text = normal_pem(*bytes);
  // As in Go, the content tells PKCS #1, PKCS #8 and SEC 1 apart, whichever the label names.
  unsigned char* der = nullptr;
  long size = 0;
  KeyPtr key;
  if (PEM_bytes_read_bio(
          &der, &size, nullptr, PEM_STRING_EVP_PKEY, reader_of(text).get(), no_password, nullptr) ==
      1) {
    const unsigned char* next = der;
    key.reset(d2i_AutoPrivateKey(nullptr, &next, size));
    OPENSSL_clear_free(der, static_cast<std::size_t>(size));
  }
  ERR_clear_error();
  if (key != nullptr) return key;
  if (text.contains("ENCRYPTED"))
    return unusable(path,
                    "the key is encrypted with a password: decrypt it with openssl pkey -in FILE");
  return unusable(path, why_not(*bytes, {"a private key in PEM", "pkey"}));
}

std::string last_error() {
  const unsigned long error = ERR_peek_last_error();
  ERR_clear_error();
  const char* const reason = ERR_reason_error_string(error);
  return reason == nullptr ? "OpenSSL reported no reason" : reason;
}

}  // namespace raftkit::tls
