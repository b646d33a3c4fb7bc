#include <algorithm>

#include "raftkit/config_tls.hpp"

#include "config/guards.hpp"

namespace raftkit::config {

namespace {

const std::string kGroup(kSecurityGroup);

/// The names of the TLS options for either the peer port or the client port.
struct Names {
  std::string prefix;    ///< of most flags
  std::string section;   ///< of the file
  std::string crl_file;  ///< flags that follow no rule
  std::string allowed_cn;
  std::string allowed_hostname;
  std::string others;  ///< "members" or "clients"
  std::string kind;    ///< "peer" or "client"
};

const Names& names_of(PortUse use) {
  static const Names peers = {"peer-",
                              "peer-transport-security.",
                              "peer-crl-file",
                              "peer-cert-allowed-cn",
                              "peer-cert-allowed-hostname",
                              "members",
                              "peer"};
  static const Names clients = {"",
                                "client-transport-security.",
                                "client-crl-file",
                                "",  // etcd has none
                                "client-cert-allowed-hostname",
                                "clients",
                                "client"};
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
           File{
               "cert-file",
               options.cert_file,
               "TLS certificate (PEM) that this member presents to " + names.others +
                   " that connect to it. Intermediate CA certificates follow it in the same file."},
           File{"key-file",
                options.key_file,
                "Private key (PEM) for --" + names.prefix + "cert-file."},
           File{"client-cert-file",
                options.client_cert_file,
                "TLS client certificate (PEM) for connections that this member opens to a " +
                    names.kind + " URL. The default is --" + names.prefix + "cert-file."},
           File{"client-key-file",
                options.client_key_file,
                "Private key (PEM) for --" + names.prefix + "client-cert-file."},
           File{"trusted-ca-file",
                options.trusted_ca_file,
                "Trusted CA bundle (PEM). If it is set, all " + names.others +
                    " must present a certificate issued by one of these CAs."},
       })
    table.add({.name = names.prefix + file.key,
               .group = kGroup,
               .help = file.help,
               .file_key = names.section + file.key},
              bind_plain(file.path));
  table.add({.name = names.crl_file,
             .group = kGroup,
             .help = "Certificate revocation lists (CRLs), in PEM or DER. This member rejects the "
                     "certificates that they revoke.",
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
                  (has_cert ? key_flag : cert_flag) + ": set both options or neither");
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

/// Returns an option that makes the port ask for certificates, or an empty text.
std::string guard_of(const Names& names, const TlsOptions& options) {
  if (options.client_cert_auth) return "--" + names.prefix + "client-cert-auth";
  if (!options.trusted_ca_file.empty()) return "--" + names.prefix + "trusted-ca-file";
  if (!options.allowed_cns.empty()) return "--" + names.allowed_cn;
  return options.allowed_hostnames.empty() ? "" : "--" + names.allowed_hostname;
}

/// The system's CAs issue certificates to anybody.
bool admits_strangers(const TlsOptions& options) {
  return options.trusted_ca_file.empty() && options.allowed_cns.empty() &&
         options.allowed_hostnames.empty();
}

bool is_on_this_machine(const Url& url) {
  const std::string& host = url.host();
  return url.is_unix() || host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && is_ip_literal(host));
}

}  // namespace

Result<void> check_no_bypass(const std::string& guard,
                             std::string_view listen_option,
                             std::span<const Url> urls) {
  const bool has_tls = std::ranges::any_of(urls, &Url::is_encrypted);
  const auto open = std::ranges::find_if(urls, [has_tls](const Url& url) {
    return !url.is_encrypted() && !(has_tls && is_on_this_machine(url));
  });
  if (open == urls.end()) return {};
  return unusable(guard + " asks for a certificate, but --" + std::string(listen_option) + "=" +
                  open->text() + " lets in any caller without one: use an https URL, or remove " +
                  guard);
}

Result<void> check_guard(PortUse use,
                         const PortTls& port,
                         std::string_view listen_option,
                         std::span<const Url> urls) {
  const Names& names = names_of(use);
  const std::string guard = guard_of(names, port.options);
  const std::string remedy = ": set --" + names.prefix + "trusted-ca-file to their CA";
  if (guard.empty() && !port.options.crl_file.empty())
    return unusable("--" + names.crl_file + " would keep nobody out, because " + names.others +
                    " need no certificate" + remedy);
  if (use == PortUse::peers && !port.options.cert_file.empty() && admits_strangers(port.options) &&
      std::ranges::any_of(urls, &Url::is_encrypted))
    return unusable("--peer-cert-file would let any caller join the members" + remedy);
  return guard.empty() ? Result<void>() : check_no_bypass(guard, listen_option, urls);
}

void add_port_tls(OptionTable& table, PortUse use, PortTls& port) {
  const GuardedOptions guarded(table);
  const Names& names = names_of(use);
  TlsOptions& options = port.options;
  add_files(table, names, options);
  table.add({.name = names.prefix + "client-cert-auth",
             .group = kGroup,
             .help = "Require " + names.others +
                     " to present a certificate (mutual TLS) issued by a CA in --" + names.prefix +
                     "trusted-ca-file. Without that option, the system's trusted CAs are used.",
             .file_key = names.section + "client-cert-auth"},
            bind(options.client_cert_auth));
  if (!names.allowed_cn.empty())
    table.add({.name = names.allowed_cn,
               .group = kGroup,
               .help = "Comma-separated common names (CNs). If set, " + names.others +
                       " must present a certificate with one of them.",
               .file_key = names.section + "allowed-cn"},
              bind_plain(options.allowed_cns));
  table.add({.name = names.allowed_hostname,
             .group = kGroup,
             .help = "Comma-separated hosts. If set, " + names.others +
                     " must present a certificate that is valid for one of them.",
             .file_key = names.section + "allowed-hostname"},
            bind_plain(options.allowed_hostnames));
  table.add({.name = names.prefix + "auto-tls",
             .group = kGroup,
             .help = "Encrypt connections with " + names.others +
                     " using a generated self-signed certificate, and verify no certificates. This "
                     "prevents eavesdropping, but does not authenticate the other side.",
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
    // As in etcd, a missing certificate or key is only a warning if no client URL uses TLS.
    if (use == PortUse::peers || encrypted != urls.end()) return pairs;
    run.notices.push_back(ignored(pairs.error().message()));
  }
  if (!options.allowed_cns.empty() && !options.allowed_hostnames.empty())
    return unusable("--" + names.allowed_cn + " and --" + names.allowed_hostname +
                    " cannot be used together: remove one of them");

  if (encrypted != urls.end() && !port.is_usable())
    return unusable("--" + std::string(listen_option) + "=" + encrypted->text() + ": " +
                    encrypted->scheme() + " needs --" + cert + " and --" + key + ", or --" +
                    names.prefix + "auto-tls");
  if (port.auto_tls && !options.cert_file.empty()) {
    port.auto_tls = false;
    run.notices.push_back(
        ignored("--" + names.prefix + "auto-tls is ignored because --" + cert + " is set"));
  }
  auto guarded = check_guard(use, port, listen_option, urls);
  // Members with data pass through http URLs on their way to TLS. Startup refuses a new member.
  const bool is_on_its_way = use == PortUse::peers && !admits_strangers(options);
  if (!guarded && !is_on_its_way) return guarded;
  if (!guarded) {
    run.notices.push_back(ignored(guarded.error().message()));
  } else if (encrypted == urls.end() && !urls.empty() && port.is_usable()) {
    run.notices.push_back(ignored(
        "--" + std::string(listen_option) + " has no https URL, so " + names.others +
        " connect without encryption although TLS is configured: use https URLs to enable TLS"));
  }
  return {};
}

}  // namespace raftkit::config
