#include "tls/credentials.hpp"

#include <algorithm>
#include <string_view>

#include <openssl/ssl.h>

#include "tls/ciphers.hpp"
#include "tls/engine.hpp"
#include "tls/names.hpp"
#include "tls/pem.hpp"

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
    return refused("the lowest version of TLS is above the highest one");
  // Suites of 1.3 alone are a wish for 1.3 alone.
  const bool is_1_2_unwanted = ciphers.tls_1_2.empty();
  if (is_1_2_unwanted && options.max_version < TlsVersion::tls_1_3)
    return refused("the cipher suites are all of TLS 1.3, and the highest version is 1.2");
  const auto lowest = is_1_2_unwanted ? TlsVersion::tls_1_3 : options.min_version;
  SSL_CTX_set_min_proto_version(&context, number_of(lowest));
  SSL_CTX_set_max_proto_version(&context, number_of(options.max_version));
  if (!is_1_2_unwanted && SSL_CTX_set_cipher_list(&context, ciphers.tls_1_2.c_str()) != 1)
    return refused("cipher suites: " + last_error());
  if (!ciphers.tls_1_3.empty() && SSL_CTX_set_ciphersuites(&context, ciphers.tls_1_3.c_str()) != 1)
    return refused("cipher suites: " + last_error());
  // A resumed session would not be judged again, whatever has been withdrawn since.
  SSL_CTX_set_options(&context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_num_tickets(&context, 0);
  SSL_CTX_set_session_cache_mode(&context, SSL_SESS_CACHE_OFF);
  return {};
}

void log_certificate(X509& certificate, const std::string& path, LogSink& log) {
  const BioPtr text(BIO_new(BIO_s_mem()));
  ASN1_TIME_print(text.get(), X509_get0_notAfter(&certificate));
  char* data = nullptr;
  const auto size = BIO_get_mem_data(text.get(), &data);
  const bool is_over = X509_cmp_current_time(X509_get0_notAfter(&certificate)) < 0;
  log.log(is_over ? LogLevel::warn : LogLevel::info,
          is_over ? "certificate_expired" : "certificate_read",
          is_over ? "a certificate has run out: others will refuse it" : "read a certificate",
          {{"file", path},
           {"subject", subject_of(certificate)},
           {"until", std::string(data, static_cast<std::size_t>(size))}});
}

Result<void> set_certificate(SSL_CTX& context,
                             const std::string& cert_file,
                             const std::string& key_file,
                             LogSink& log) {
  auto chain = read_certificates(cert_file);
  if (!chain) return chain.error();
  const auto key = read_key(key_file);
  if (!key) return key.error();
  if (SSL_CTX_use_certificate(&context, chain->front().get()) != 1)
    return refused(cert_file + " cannot be used: " + last_error());
  if (SSL_CTX_use_PrivateKey(&context, key->get()) != 1) {
    (void)last_error();
    return refused(key_file + " is not the key of the certificate in " + cert_file);
  }
  log_certificate(*chain->front(), cert_file, log);
  for (auto issuer = chain->begin() + 1; issuer != chain->end(); ++issuer)
    SSL_CTX_add1_chain_cert(&context, issuer->get());
  return {};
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
Result<void> set_trust(SSL_CTX& context, const TlsOptions& options) {
  // As in Go, whatever stands in the file is trusted, also if another authority stands behind it.
  X509_STORE* const store = SSL_CTX_get_cert_store(&context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  if (options.trusted_ca_file.empty()) {
    // The system's authorities take a megabyte, and most of the time of a start.
    if (SSL_CTX_get_verify_mode(&context) != SSL_VERIFY_NONE)
      SSL_CTX_set_default_verify_paths(&context);
    return {};
  }
  const auto authorities = read_certificates(options.trusted_ca_file);
  if (!authorities) return authorities.error();
  for (const CertificatePtr& authority : *authorities) {
    X509_STORE_add_cert(store, authority.get());
    SSL_CTX_add_client_CA(&context, authority.get());
  }
  return {};
}

Result<void> prepare_port(SSL_CTX& context, const TlsOptions& options, LogSink& log) {
  if (options.cert_file.empty()) return {};  // there are calls only
  return set_certificate(context, options.cert_file, options.key_file, log);
}

Result<void> prepare_calls(SSL_CTX& context, const TlsOptions& options, LogSink& log) {
  if (!options.protocol.empty()) {
    const std::string offer = static_cast<char>(options.protocol.size()) + options.protocol;
    SSL_CTX_set_alpn_protos(
        &context,
        static_cast<const unsigned char*>(static_cast<const void*>(offer.data())),
        static_cast<unsigned int>(offer.size()));
  }
  if (!options.client_cert_file.empty())
    return set_certificate(context, options.client_cert_file, options.client_key_file, log);
  if (options.cert_file.empty()) return {};
  return set_certificate(context, options.cert_file, options.key_file, *null_log_sink());
}

}  // namespace

Result<std::shared_ptr<Credentials>> read_credentials(const TlsOptions& options, LogSink& log) {
  const auto ciphers = choose_ciphers(options.cipher_suites);
  if (!ciphers) return ciphers.error();
  for (const std::string& weak : ciphers->weak)
    log.log(
        LogLevel::warn, "weak_cipher_suite", "a weak cipher suite is left out", {{"name", weak}});
  auto rules = std::make_shared<Rules>();
  rules->allowed_cns = options.allowed_cns;
  rules->allowed_hostnames = options.allowed_hostnames;
  if (!options.crl_file.empty()) {
    auto lists = read_crls(options.crl_file);
    if (!lists) return lists.error();
    rules->crls = *std::move(lists);
  }
  auto credentials = std::make_shared<Credentials>(Credentials{
      ssl::context(ssl::context::tls_server), ssl::context(ssl::context::tls_client), rules});
  SSL_CTX& port = *credentials->port.native_handle();
  SSL_CTX& calls = *credentials->calls.native_handle();
  set_verification(port, calls, options);
  for (SSL_CTX* const context : {&port, &calls}) {
    Engine::prepare(*context);
    if (auto done = set_protocol(*context, options, *ciphers); !done) return done.error();
    if (auto done = set_trust(*context, options); !done) return done.error();
  }
  if (auto done = prepare_port(port, options, log); !done) return done.error();
  if (auto done = prepare_calls(calls, options, log); !done) return done.error();
  return credentials;
}

}  // namespace raftkit::tls
