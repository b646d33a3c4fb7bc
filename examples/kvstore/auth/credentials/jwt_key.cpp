#include "auth/credentials/jwt_key.hpp"

#include <array>
#include <utility>

#include <openssl/bn.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/objects.h>
#include <openssl/rsa.h>

#include "auth/credentials/mac.hpp"

namespace kvstore::auth {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

using Family = JwtMethod::Family;
using DigestContextPtr = OpensslPtr<EVP_MD_CTX, EVP_MD_CTX_free>;
using EcdsaSignaturePtr = OpensslPtr<ECDSA_SIG, ECDSA_SIG_free>;

constexpr std::array kJwtMethods = {
    JwtMethod{"RS256", Family::rsa, "SHA256", "RSA"},
    JwtMethod{"RS384", Family::rsa, "SHA384", "RSA"},
    JwtMethod{"RS512", Family::rsa, "SHA512", "RSA"},
    JwtMethod{"PS256", Family::rsa_pss, "SHA256", "RSA"},
    JwtMethod{"PS384", Family::rsa_pss, "SHA384", "RSA"},
    JwtMethod{"PS512", Family::rsa_pss, "SHA512", "RSA"},
    JwtMethod{"ES256", Family::ecdsa, "SHA256", "P-256", 32},
    JwtMethod{"ES384", Family::ecdsa, "SHA384", "P-384", 48},
    JwtMethod{"ES512", Family::ecdsa, "SHA512", "P-521", 66},
    JwtMethod{"HS256", Family::hmac, "SHA256"},
    JwtMethod{"HS384", Family::hmac, "SHA384"},
    JwtMethod{"HS512", Family::hmac, "SHA512"},
    JwtMethod{"EdDSA", Family::eddsa, nullptr, "ED25519"},
};

/// Returns the type in the notation of JwtMethod::key_type.
std::string key_type_of(const EVP_PKEY* key) {
  std::array<char, 64> curve{};
  if (EVP_PKEY_is_a(key, "EC") == 1 &&
      EVP_PKEY_get_group_name(key, curve.data(), curve.size(), nullptr) == 1) {
    const char* const nist_name = EC_curve_nid2nist(OBJ_sn2nid(curve.data()));
    return nist_name != nullptr ? nist_name : curve.data();
  }
  ERR_clear_error();
  const char* const name = EVP_PKEY_get0_type_name(key);
  return name != nullptr ? name : "unknown";
}

/// Returns null if there is no file.
Result<KeyPtr> key_for_method(const JwtMethod& method,
                              const std::optional<KeyFile>& file,
                              Result<KeyPtr> (*parse)(const KeyFile&)) {
  if (!file) return KeyPtr();
  auto key = parse(*file);
  if (!key) return key;
  const std::string type = key_type_of(key->get());
  if (type == method.key_type) return key;
  return Error(Errc::invalid_option,
               file->name + " contains a key of type " + type + ", but sign-method=" +
                   std::string(method.name) + " needs one of type " + std::string(method.key_type));
}

// OpenSSL encodes the two numbers of an ECDSA signature in DER. A JWT concatenates them.

std::optional<std::string> ecdsa_from_der(std::string_view der, std::size_t number_bytes) {
  const unsigned char* next = input_bytes(der);
  const EcdsaSignaturePtr numbers(d2i_ECDSA_SIG(nullptr, &next, static_cast<long>(der.size())));
  std::string signature(2 * number_bytes, '\0');
  const int size = static_cast<int>(number_bytes);
  if (!numbers ||
      BN_bn2binpad(ECDSA_SIG_get0_r(numbers.get()), output_bytes(signature), size) < 0 ||
      BN_bn2binpad(ECDSA_SIG_get0_s(numbers.get()), output_bytes(signature) + size, size) < 0)
    return std::nullopt;
  return signature;
}

std::optional<std::string> ecdsa_to_der(std::string_view signature, std::size_t number_bytes) {
  if (signature.size() != 2 * number_bytes) return std::nullopt;
  const int size = static_cast<int>(number_bytes);
  const EcdsaSignaturePtr numbers(ECDSA_SIG_new());
  BIGNUM* const r = BN_bin2bn(input_bytes(signature), size, nullptr);
  BIGNUM* const s = BN_bin2bn(input_bytes(signature) + size, size, nullptr);
  if (!numbers || ECDSA_SIG_set0(numbers.get(), r, s) != 1) {
    BN_free(r);
    BN_free(s);
    return std::nullopt;
  }
  const int der_size = i2d_ECDSA_SIG(numbers.get(), nullptr);
  if (der_size <= 0) return std::nullopt;
  std::string der(static_cast<std::size_t>(der_size), '\0');
  unsigned char* next = output_bytes(der);
  if (i2d_ECDSA_SIG(numbers.get(), &next) != der_size) return std::nullopt;
  return der;
}

bool use_pss(EVP_PKEY_CTX* context, int salt_length) {
  return EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_PSS_PADDING) > 0 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(context, salt_length) > 0;
}

std::optional<std::string> sign_with_key(const JwtMethod& method,
                                         EVP_PKEY* key,
                                         std::string_view text) {
  const DigestContextPtr context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* settings = nullptr;
  if (!context || EVP_DigestSignInit_ex(
                      context.get(), &settings, method.digest, nullptr, nullptr, key, nullptr) != 1)
    return std::nullopt;
  if (method.family == Family::rsa_pss && !use_pss(settings, RSA_PSS_SALTLEN_DIGEST))
    return std::nullopt;
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key));
  std::string signature(size, '\0');
  if (EVP_DigestSign(
          context.get(), output_bytes(signature), &size, input_bytes(text), text.size()) != 1)
    return std::nullopt;
  signature.resize(size);
  if (method.family == Family::ecdsa) return ecdsa_from_der(signature, method.number_bytes);
  return signature;
}

bool verify_with_key(const JwtMethod& method,
                     EVP_PKEY* key,
                     std::string_view text,
                     std::string_view signature) {
  std::optional<std::string> der;
  if (method.family == Family::ecdsa) {
    der = ecdsa_to_der(signature, method.number_bytes);
    if (!der) return false;
    signature = *der;
  } else if (std::cmp_not_equal(signature.size(), EVP_PKEY_get_size(key))) {
    return false;  // With PSS, OpenSSL would accept a signature without its leading zero bytes.
  }
  const DigestContextPtr context(EVP_MD_CTX_new());
  EVP_PKEY_CTX* settings = nullptr;
  if (!context || EVP_DigestVerifyInit_ex(
                      context.get(), &settings, method.digest, nullptr, nullptr, key, nullptr) != 1)
    return false;
  // Some builds of etcd use the longest possible salt instead of the length that RFC 7518 requires.
  if (method.family == Family::rsa_pss && !use_pss(settings, RSA_PSS_SALTLEN_AUTO)) return false;
  return EVP_DigestVerify(context.get(),
                          input_bytes(signature),
                          signature.size(),
                          input_bytes(text),
                          text.size()) == 1;
}

}  // namespace

std::span<const JwtMethod> jwt_methods() {
  return kJwtMethods;
}

std::optional<JwtMethod> find_jwt_method(std::string_view name) {
  for (const JwtMethod& method : kJwtMethods) {
    if (method.name == name) return method;
  }
  return std::nullopt;
}

Result<std::shared_ptr<const JwtKey>> JwtKey::create(const JwtMethod& method, const Files& files) {
  JwtKey key(method);
  const auto loaded =
      method.family == Family::hmac ? key.load_secret(files) : key.load_key_pair(files);
  if (!loaded) return loaded.error();
  // Without this trial, an unusable key would be noticed only at the first login.
  if (files.private_key) {
    const auto signature = key.sign(method.name);
    if (!signature || !key.verify(method.name, *signature))
      return Error(Errc::invalid_option,
                   files.private_key->name + " is too short or too damaged for sign-method=" +
                       std::string(method.name) + "; create a new key");
  }
  return std::make_shared<const JwtKey>(std::move(key));
}

std::optional<std::string> JwtKey::weakness() const {
  const bool is_secret = method_.family == Family::hmac;
  if (!is_secret && !method_.name.starts_with("RS") && !method_.name.starts_with("PS"))
    return std::nullopt;
  const int bits = is_secret ? 8 * static_cast<int>(secret_.size()) : EVP_PKEY_get_bits(key_.get());
  const int least = is_secret ? std::stoi(std::string(method_.name.substr(2))) : 2048;
  if (bits >= least) return std::nullopt;
  return "--auth-token: the key has " + std::to_string(bits) + " bits, which is too weak for " +
         std::string(method_.name) + " and may let anybody forge tokens; use a key of at least " +
         std::to_string(least) + " bits";
}

Result<void> JwtKey::load_secret(const Files& files) {
  if (!files.private_key || files.private_key->content.empty())
    return Error(
        Errc::invalid_option,
        "sign-method=" + std::string(method_.name) + " needs a shared secret; add priv-key=FILE");
  secret_ = files.private_key->content;
  can_sign_ = true;
  return {};
}

Result<void> JwtKey::load_key_pair(const Files& files) {
  if (!files.private_key && !files.public_key)
    return Error(
        Errc::invalid_option,
        "sign-method=" + std::string(method_.name) +
            " needs a key; add priv-key=FILE, or pub-key=FILE if this member only verifies tokens");
  auto private_key = key_for_method(method_, files.private_key, parse_private_key);
  if (!private_key) return private_key.error();
  auto public_key = key_for_method(method_, files.public_key, parse_public_key);
  if (!public_key) return public_key.error();
  if (files.private_key && files.public_key &&
      EVP_PKEY_eq(private_key->get(), public_key->get()) != 1) {
    ERR_clear_error();
    return Error(Errc::invalid_option,
                 files.public_key->name + " does not match " + files.private_key->name +
                     "; give both keys of one pair, or only priv-key");
  }
  can_sign_ = files.private_key.has_value();
  key_ = std::move(can_sign_ ? *private_key : *public_key);
  return {};
}

Result<std::string> JwtKey::sign(std::string_view text) const {
  if (!can_sign_)
    return Error(Errc::not_supported, "auth: token signing attempted with verify-only key");
  if (method_.family == Family::hmac) return hmac(method_.digest, secret_, text);
  if (auto signature = sign_with_key(method_, key_.get(), text)) return *std::move(signature);
  ERR_clear_error();
  return Error(Errc::io_error, "OpenSSL cannot sign with " + std::string(method_.name));
}

bool JwtKey::verify(std::string_view text, std::string_view signature) const {
  if (method_.family == Family::hmac) {
    const auto expected = hmac(method_.digest, secret_, text);
    return expected && equals_in_constant_time(*expected, signature);
  }
  const bool is_valid = verify_with_key(method_, key_.get(), text, signature);
  // An error that stayed in this thread's queue would fail the next TLS operation on the thread.
  ERR_clear_error();
  return is_valid;
}

}  // namespace kvstore::auth
