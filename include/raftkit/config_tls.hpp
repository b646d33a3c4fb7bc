// The TLS options of the peer port and the client port, with etcd's names.
//
// Tier: extend.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/config_parse.hpp"
#include "raftkit/config_table.hpp"
#include "raftkit/tls_options.hpp"

namespace raftkit::config {

/// The TLS settings of the peer port or of the client port.
struct PortTls {
  /// The certificates, trusted CAs and other TLS settings of the port.
  TlsOptions options;
  /// Whether the port uses a generated self-signed certificate.
  bool auto_tls = false;

  /// Whether the port has a certificate, and so can serve https.
  [[nodiscard]] bool is_usable() const { return auto_tls || !options.cert_file.empty(); }
};

/// Selects the peer options or the client options. Their names differ in more than a prefix.
enum class PortUse : std::uint8_t {
  peers,   ///< The options of the peer port, such as --peer-cert-file.
  clients  ///< The options of the client port, such as --cert-file.
};

/// Adds the TLS options for clients (--cert-file, ...) or for peers (--peer-cert-file, ...). `port`
/// must outlive the table and must not be moved.
void add_port_tls(OptionTable& table, PortUse use, PortTls& port);

/// Checks `port` against `urls`, the value of the option `listen_option`. Turns auto_tls off if a
/// certificate file is set, and adds a warning to `run` for each setting that is ignored.
/// Errors: invalid_option for an https URL without a certificate, for a certificate without its key
/// or the reverse, for allowed CNs together with allowed host names, and for a check of callers
/// that would not be in force (see docs/reference/tls.md).
[[nodiscard]] Result<void> complete_port_tls(PortUse use,
                                             PortTls& port,
                                             std::string_view listen_option,
                                             std::span<const Url> urls,
                                             Run& run);

}  // namespace raftkit::config
