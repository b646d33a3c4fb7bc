#include "auth/credentials/key_file.hpp"

#include <cerrno>
#include <cstddef>
#include <fstream>
#include <system_error>

#include <openssl/bio.h>
#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

constexpr std::size_t kMaxKeyFileBytes = 65536;

Error unusable_key_file(const KeyFile& file, const std::string& reason) {
  return {Errc::invalid_option, file.name + " cannot be used: " + reason};
}

KeyPtr decode_private_key(const unsigned char* der, long size) {
  return KeyPtr(d2i_AutoPrivateKey(nullptr, &der, size));
}

KeyPtr decode_public_key(const unsigned char* der, long size) {
  const unsigned char* next = der;
  if (KeyPtr key{d2i_PUBKEY(nullptr, &next, size)}) return key;
  next = der;
  if (const OpensslPtr<X509, X509_free> certificate{d2i_X509(nullptr, &next, size)})
    return KeyPtr(X509_get_pubkey(certificate.get()));
  next = der;
  return KeyPtr(d2i_PublicKey(EVP_PKEY_RSA, nullptr, &next, size));
}

/// Returns the first PEM block that `decode` accepts. As in etcd, the content of a block decides
/// its form, and its label is ignored.
KeyPtr first_key_in(std::string pem, KeyPtr (*decode)(const unsigned char*, long)) {
  // OpenSSL takes LF and CRLF for the end of a line, but not a lone CR.
  for (std::size_t at = 0; at < pem.size(); ++at) {
    if (pem[at] == '\r' && pem[at + 1] != '\n') pem[at] = '\n';
  }
  const OpensslPtr<BIO, BIO_free> reader(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  KeyPtr key;
  char* label = nullptr;
  char* headers = nullptr;
  unsigned char* der = nullptr;
  long size = 0;
  while (reader && !key && PEM_read_bio(reader.get(), &label, &headers, &der, &size) == 1) {
    key = decode(der, size);
    OPENSSL_free(label);
    OPENSSL_free(headers);
    OPENSSL_clear_free(der, static_cast<std::size_t>(size));
  }
  ERR_clear_error();
  return key;
}

}  // namespace

Result<KeyFile> read_key_file(std::string_view option, const std::string& path) {
  KeyFile file{std::string(option) + "=" + path, std::string(kMaxKeyFileBytes + 1, '\0')};
  errno = 0;
  std::ifstream stream(path, std::ios::binary);
  stream.read(file.content.data(), static_cast<std::streamsize>(file.content.size()));
  const int error = errno;
  if (!stream.is_open() || stream.bad())
    return unusable_key_file(
        file, std::system_category().message(error) + "; give the path of a readable key file");
  file.content.resize(static_cast<std::size_t>(stream.gcount()));
  if (file.content.empty())
    return unusable_key_file(file, "the file is empty; write the key to it");
  if (file.content.size() > kMaxKeyFileBytes)
    return unusable_key_file(
        file, "the file is larger than 64 KiB; give a file that contains only the key");
  return file;
}

Result<KeyPtr> parse_private_key(const KeyFile& file) {
  if (KeyPtr key = first_key_in(file.content, decode_private_key)) return key;
  if (file.content.contains("ENCRYPTED"))
    return unusable_key_file(file, "the key is encrypted; decrypt it with openssl pkey -in FILE");
  return unusable_key_file(
      file, "the file must contain a private key in PEM; create one with openssl genpkey");
}

Result<KeyPtr> parse_public_key(const KeyFile& file) {
  if (KeyPtr key = first_key_in(file.content, decode_public_key)) return key;
  return unusable_key_file(file,
                           "the file must contain a public key or a certificate in PEM; export the "
                           "public key with openssl pkey -pubout");
}

}  // namespace kvstore::auth
