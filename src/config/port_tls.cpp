#include <algorithm>

#include "raftkit/config_tls.hpp"

namespace raftkit::config {

namespace {

const std::string kGroup = "Security";

/// The names of one kind of port.
struct Names {
  std::string prefix;    ///< of most flags
  std::string section;   ///< of the file
  std::string crl_file;  ///< flags that follow no rule
  std::string allowed_cn;
  std::string allowed_hostname;
  std::string others;  ///< who connects
};

const Names& names_of(PortUse use) {
  static const Names peers = {"peer-",
                              "peer-transport-security.",
                              "peer-crl-file",
                              "peer-cert-allowed-cn",
                              "peer-cert-allowed-hostname",
                              "members"};
  static const Names clients = {"",
                                "client-transport-security.",
                                "client-crl-file",
                                "",  // etcd has none
                                "client-cert-allowed-hostname",
                                "clients"};
  return use == PortUse::peers ? peers : clients;
}

Error unusable(const std::string& text) {
  return {Errc::invalid_option, text};
}

void add_files(OptionTable& table, const Names& names, TlsOptions& options) {
  struct File {
    std::string key;
    std::string& path;
    std::string help;
  };
  for (const File& file : {
           File{"cert-file",
                options.cert_file,
                "Certificate for https from " + names.others +
                    ", in PEM, followed by its intermediate CAs."},
           File{"key-file", options.key_file, "Key of that certificate, in PEM."},
           File{"client-cert-file",
                options.client_cert_file,
                "Certificate to show to others; empty: that of --" + names.prefix + "cert-file."},
           File{"client-key-file", options.client_key_file, "Key of that certificate."},
           File{"trusted-ca-file",
                options.trusted_ca_file,
                "Trusted CA bundle, in PEM. All " + names.others +
                    " then need a certificate from one of these CAs."},
       })
    table.add({.name = names.prefix + file.key,
               .group = kGroup,
               .help = file.help,
               .file_key = names.section + file.key},
              bind_plain(file.path));
  table.add({.name = names.crl_file,
             .group = kGroup,
             .help = "CRLs, in PEM or DER. The certificates that they list as revoked are refused.",
             .file_key = names.section + "crl-file"},
            bind_plain(options.crl_file));
}

Result<void> check_pair(const std::string& cert_flag,
                        const std::string& cert,
                        const std::string& key_flag,
                        const std::string& key) {
  if (cert.empty() == key.empty()) return {};
  const bool has_cert = key.empty();
  return unusable("--" + (has_cert ? cert_flag + "=" + cert : key_flag + "=" + key) + " needs --" +
                  (has_cert ? key_flag : cert_flag) + ", too");
}

Result<void> check_pairs(const Names& names, const TlsOptions& options) {
  auto own = check_pair(
      names.prefix + "cert-file", options.cert_file, names.prefix + "key-file", options.key_file);
  if (!own) return own;
  return check_pair(names.prefix + "client-cert-file",
                    options.client_cert_file,
                    names.prefix + "client-key-file",
                    options.client_key_file);
}

Notice ignored(const std::string& text) {
  return {LogLevel::warn, "tls_ignored", text};
}

}  // namespace

void add_port_tls(OptionTable& table, PortUse use, PortTls& port) {
  const Names& names = names_of(use);
  TlsOptions& options = port.options;
  add_files(table, names, options);
  table.add(
      {.name = names.prefix + "client-cert-auth",
       .group = kGroup,
       .help = "Take only " + names.others + " that show a certificate of a CA in --" +
               names.prefix + "trusted-ca-file, or, without that, of one that the system trusts.",
       .file_key = names.section + "client-cert-auth"},
      bind(options.client_cert_auth));
  if (!names.allowed_cn.empty())
    table.add({.name = names.allowed_cn,
               .group = kGroup,
               .help = "Common names, of which a certificate must have one.",
               .file_key = names.section + "allowed-cn"},
              bind_plain(options.allowed_cns));
  table.add({.name = names.allowed_hostname,
             .group = kGroup,
             .help = "Hosts, for one of which a certificate must be valid.",
             .file_key = names.section + "allowed-hostname"},
            bind_plain(options.allowed_hostnames));
  table.add({.name = names.prefix + "auto-tls",
             .group = kGroup,
             .help = "Encrypt with a certificate that this member makes for itself, and take any: "
                     "that keeps listeners out, not impostors.",
             .file_key = names.section + "auto-tls"},
            bind(port.auto_tls));
}

Result<void> complete_port_tls(PortUse use,
                               PortTls& port,
                               std::string_view listen_option,
                               std::span<const Url> urls,
                               Run& run) {
  const Names& names = names_of(use);
  TlsOptions& options = port.options;
  const std::string cert = names.prefix + "cert-file";
  const std::string key = names.prefix + "key-file";
  const auto encrypted =
      std::find_if(urls.begin(), urls.end(), [](const Url& url) { return url.is_encrypted(); });
  if (auto pairs = check_pairs(names, options); !pairs) {
    // As in etcd, half a pair that no port for clients needs does no harm.
    if (use == PortUse::peers || encrypted != urls.end()) return pairs;
    run.notices.push_back(ignored(pairs.error().message()));
  }
  if (!options.allowed_cns.empty() && !options.allowed_hostnames.empty())
    return unusable("--" + names.allowed_cn + " and --" + names.allowed_hostname +
                    " exclude each other: use one of them");

  if (encrypted != urls.end() && !port.is_usable())
    return unusable("--" + std::string(listen_option) + "=" + encrypted->text() + ": " +
                    encrypted->scheme() + " needs --" + cert + " and --" + key + ", or --" +
                    names.prefix + "auto-tls");
  if (port.auto_tls && !options.cert_file.empty()) {
    port.auto_tls = false;
    run.notices.push_back(ignored("--" + names.prefix + "auto-tls is ignored: there is --" + cert));
  }
  if (encrypted == urls.end() && !urls.empty() && port.is_usable())
    run.notices.push_back(ignored("no URL of --" + std::string(listen_option) +
                                  " is https: " + names.others +
                                  " connect without encryption, whatever certificates are given"));
  return {};
}

}  // namespace raftkit::config
