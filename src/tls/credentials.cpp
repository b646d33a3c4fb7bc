#include "tls/credentials.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <span>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "tls/ciphers.hpp"
#include "tls/names.hpp"
#include "tls/pem.hpp"
#include "tls/session.hpp"
#include "tls/trial.hpp"

namespace raftkit::tls {

namespace {

namespace ssl = boost::asio::ssl;

int number_of(TlsVersion version) {
  return version == TlsVersion::tls_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION;
}

Error refused(const std::string& why) {
  return {Errc::invalid_option, why};
}

Result<void> set_protocol(SSL_CTX& context, const TlsOptions& options, const Ciphers& ciphers) {
  if (options.min_version > options.max_version)
    return refused("--tls-min-version is above --tls-max-version");
  // Suites of 1.3 alone are a wish for 1.3 alone.
  const bool is_1_2_unwanted = ciphers.tls_1_2.empty();
  if (is_1_2_unwanted && options.max_version < TlsVersion::tls_1_3)
    return refused(
        "--cipher-suites lists only TLS 1.3 suites, but --tls-max-version is 1.2: add a TLS 1.2 "
        "suite or allow TLS 1.3");
  const auto lowest = is_1_2_unwanted ? TlsVersion::tls_1_3 : options.min_version;
  SSL_CTX_set_min_proto_version(&context, number_of(lowest));
  SSL_CTX_set_max_proto_version(&context, number_of(options.max_version));
  if (!is_1_2_unwanted && SSL_CTX_set_cipher_list(&context, ciphers.tls_1_2.c_str()) != 1)
    return refused("--cipher-suites: " + last_error());
  if (!ciphers.tls_1_3.empty() && SSL_CTX_set_ciphersuites(&context, ciphers.tls_1_3.c_str()) != 1)
    return refused("--cipher-suites: " + last_error());
  // A resumed session would not be verified again, whatever has been revoked since.
  SSL_CTX_set_options(&context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_num_tickets(&context, 0);
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
  return {};
}

Result<KeyPair> read_pair(CertificateRole role,
                          const std::string& cert_file,
                          const std::string& key_file) {
  auto chain = read_certificates(cert_file);
  if (!chain) return chain.error();
  auto key = read_key(key_file);
  if (!key) return key.error();
  // A context would not notice a key of another type: it keeps one pair for each type.
  const auto owner = std::find_if(chain->begin(), chain->end(), [&](const CertificatePtr& one) {
    return X509_check_private_key(one.get(), key->get()) == 1;
  });
  (void)last_error();
  if (owner == chain->end())
    return refused(key_file + " is not the key of the certificate in " + cert_file);
  if (owner != chain->begin())
    return refused(cert_file + " cannot be used: the certificate of " + key_file +
                   " must come first, before the CA certificates");
  return KeyPair{role, cert_file, *std::move(chain), *std::move(key)};
}

/// The server's first, then the client's; either may be missing.
Result<std::vector<KeyPair>> read_pairs(const TlsOptions& options) {
  std::vector<KeyPair> pairs;
  for (const CertificateRole role : {CertificateRole::server, CertificateRole::client}) {
    const bool is_server = role == CertificateRole::server;
    const std::string& cert_file = is_server ? options.cert_file : options.client_cert_file;
    if (cert_file.empty()) continue;
    auto pair = read_pair(role, cert_file, is_server ? options.key_file : options.client_key_file);
    if (!pair) return pair.error();
    pairs.push_back(*std::move(pair));
  }
  return pairs;
}

/// Whether the signature is below the context's security level, so that peers would refuse it.
/// OpenSSL 3.0 checks this when it is given the certificate, but 3.5 does not.
bool has_weak_signature(const SSL_CTX& context, X509& certificate) {
  constexpr std::array bits_of_level = {0, 80, 112, 128, 192, 256};
  if ((X509_get_extension_flags(&certificate) & EXFLAG_SS) != 0) return false;  // nobody checks it
  const auto level = static_cast<std::size_t>(SSL_CTX_get_security_level(&context));
  int bits = 0;
  X509_get_signature_info(&certificate, nullptr, nullptr, &bits, nullptr);
  return level > 0 && bits < bits_of_level[std::min(level, bits_of_level.size() - 1)];
}

Result<void> set_pair(SSL_CTX& context, const KeyPair& pair) {
  if (SSL_CTX_use_certificate(&context, pair.chain.front().get()) != 1 ||
      SSL_CTX_use_PrivateKey(&context, pair.key.get()) != 1)
    return refused(pair.file + " cannot be used: " + last_error());
  if (has_weak_signature(context, *pair.chain.front()))
    return refused(pair.file +
                   " cannot be used: ca md too weak; have it signed with a stronger digest");
  // OpenSSL leaves out a CA that it finds too weak. The other side may not need that one.
  for (const CertificatePtr& issuer : std::span(pair.chain).subspan(1))
    SSL_CTX_add1_chain_cert(&context, issuer.get());
  return {};
}

Result<void> set_pairs(SSL_CTX& port, SSL_CTX& calls, const std::vector<KeyPair>& pairs) {
  if (pairs.empty()) return {};
  if (auto done = set_pair(calls, pairs.back()); !done) return done;
  if (pairs.front().role != CertificateRole::server) return {};  // there are calls only
  if (auto done = set_pair(port, pairs.front()); !done) return done;
  const auto tried = try_handshake(port, calls);
  if (tried) return {};
  return refused(pairs.front().file + (pairs.size() > 1 ? " or " + pairs.back().file : "") +
                 " cannot be used: a test TLS handshake failed (" + tried.error().message() +
                 "): the certificate's key type and key usage must be compatible with "
                 "--cipher-suites and --tls-max-version");
}

std::vector<Validity> validities_of(const std::vector<KeyPair>& pairs,
                                    const Certificates& trusted,
                                    const std::string& trusted_file) {
  std::vector<Validity> validities;
  std::optional<Validity> first_ca;
  for (const KeyPair& pair : pairs) {
    validities.push_back(validity_of(*pair.chain.front(), pair.role, pair.file));
    const X509* const issuer = first_issuer_to_expire(pair.chain, trusted);
    if (issuer == nullptr) continue;
    const bool is_trusted = std::any_of(
        trusted.begin(), trusted.end(), [&](const auto& one) { return one.get() == issuer; });
    const Validity ca =
        validity_of(*issuer, CertificateRole::ca, is_trusted ? trusted_file : pair.file);
    if (!first_ca || ca.until < first_ca->until) first_ca = ca;
  }
  if (first_ca) validities.push_back(*first_ca);
  return validities;
}

void set_verification(SSL_CTX& port, SSL_CTX& calls, const TlsOptions& options) {
  // With etcd a list of names alone keeps out no caller that shows no certificate at all.
  const bool asks = options.client_cert_auth || !options.trusted_ca_file.empty() ||
                    !options.allowed_cns.empty() || !options.allowed_hostnames.empty();
  SSL_CTX_set_verify(
      &port, asks ? SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT : SSL_VERIFY_NONE, nullptr);
  SSL_CTX_set_verify(
      &calls, options.trusts_any_server ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
}

/// After set_verification().
void set_trust(SSL_CTX& context, const Certificates& trusted) {
  // As in Go, each certificate of the bundle is trusted, also one that is not self-signed.
  X509_STORE* const store = SSL_CTX_get_cert_store(&context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  // The system's CAs take a megabyte, and most of the time of a start.
  if (trusted.empty() && SSL_CTX_get_verify_mode(&context) != SSL_VERIFY_NONE)
    SSL_CTX_set_default_verify_paths(&context);
  for (const CertificatePtr& ca : trusted) {
    X509_STORE_add_cert(store, ca.get());
    SSL_CTX_add_client_CA(&context, ca.get());
  }
}

void offer_protocol(SSL_CTX& calls, const std::string& protocol) {
  if (protocol.empty()) return;
  const std::string offer = static_cast<char>(protocol.size()) + protocol;
  SSL_CTX_set_alpn_protos(&calls,
                          reinterpret_cast<const unsigned char*>(offer.data()),
                          static_cast<unsigned int>(offer.size()));
}

template <class Content>
Result<void> keep(Result<Content> read, std::shared_ptr<const Content>& place) {
  if (!read) return read.error();
  place = std::make_shared<const Content>(*std::move(read));
  return {};
}

}  // namespace

std::vector<std::string> files_of(Part part, const TlsOptions& options) {
  std::vector files = {options.crl_file};
  if (part == Part::bundle) files = {options.trusted_ca_file};
  if (part == Part::pairs)
    files = {
        options.cert_file, options.key_file, options.client_cert_file, options.client_key_file};
  std::erase(files, "");
  return files;
}

Result<void> Material::read(Part part, const TlsOptions& options) {
  if (files_of(part, options).empty()) return {};
  if (part == Part::pairs) return keep(read_pairs(options), pairs);
  if (part == Part::bundle) return keep(read_certificates(options.trusted_ca_file), trusted);
  return keep(read_crls(options.crl_file), crls);
}

Result<std::shared_ptr<Credentials>> make_credentials(const TlsOptions& options,
                                                      const Material& material) {
  const auto ciphers = choose_ciphers(options.cipher_suites);
  if (!ciphers) return ciphers.error();
  const Certificates& trusted = *material.trusted;
  auto credentials = std::make_shared<Credentials>(Credentials{
      ssl::context(ssl::context::tls_server),
      ssl::context(ssl::context::tls_client),
      std::make_shared<const Rules>(
          Rules{options.allowed_cns, options.allowed_hostnames, material.crls, material.trusted}),
      material,
      {},
      ciphers->weak});
  // The other side does not check the dates of a generated certificate.
  const auto is_generated = [](const KeyPair& each) {
    return subject_of(*each.chain.front()) == "O=" + std::string(kGeneratedOrganisation);
  };
  if (!options.trusts_any_server || !std::ranges::all_of(*material.pairs, is_generated))
    credentials->validities = validities_of(*material.pairs, trusted, options.trusted_ca_file);
  SSL_CTX& port = *credentials->port.native_handle();
  SSL_CTX& calls = *credentials->calls.native_handle();
  for (SSL_CTX* const context : {&port, &calls}) {
    Session::prepare(*context);
    if (auto done = set_protocol(*context, options, *ciphers); !done) return done.error();
  }
  if (auto done = set_pairs(port, calls, *material.pairs); !done) return done.error();
  offer_protocol(calls, options.protocol);
  set_verification(port, calls, options);
  set_trust(port, trusted);
  set_trust(calls, trusted);
  return credentials;
}

Result<std::shared_ptr<Credentials>> read_credentials(const TlsOptions& options) {
  Material material;
  for (const Part part : {Part::crls, Part::bundle, Part::pairs}) {
    if (auto read = material.read(part, options); !read) return read.error();
  }
  return make_credentials(options, material);
}

}  // namespace raftkit::tls
