#include <array>

#include "raftkit/config_member.hpp"

#include "base/text/text.hpp"
#include "base/utf8.hpp"
#include "config/guards.hpp"
#include "config/limits.hpp"
#include "config/witnesses.hpp"

namespace raftkit::config {

namespace {

Error refused(std::string_view option, std::string_view value, const std::string& why) {
  return {Errc::invalid_option, "--" + std::string(option) + "=" + std::string(value) + ": " + why};
}

Result<void> check_transport(std::string_view option, const Url& url, bool serves_https) {
  if (url.scheme() != "http" && !(url.scheme() == "https" && serves_https))
    return refused(option,
                   url.text(),
                   std::string("the scheme must be http") + (serves_https ? " or https" : "") +
                       ", not " + url.scheme() + ": write http://" +
                       (url.host().empty() ? "host:port" : url.host_port()));
  if (!url.port_number()) return refused(option, url.text(), "the port must be at most 65535");
  return {};
}

Result<void> check_timing(const MemberOptions& options) {
  // Divided, not multiplied: an absurd interval must not overflow into an acceptable one.
  if (options.heartbeat_interval <= options.election_timeout / 5) return {};
  return Error(Errc::invalid_option,
               "--election-timeout=" + std::to_string(options.election_timeout.count()) +
                   " ms must be at least 5 times --heartbeat-interval=" +
                   std::to_string(options.heartbeat_interval.count()) + " ms");
}

// Not much slower, and the other side would take the pauses for a broken connection.
Result<void> check_snapshot_rate(const MemberOptions& options) {
  const std::uint64_t rate = options.snapshot_bytes_per_second;
  if (rate == 0 || rate >= kMinSnapshotBytesPerSecond) return {};
  return refused(
      "snapshot-bytes-per-second",
      std::to_string(rate),
      "must be 0, for no limit, or at least " + std::to_string(kMinSnapshotBytesPerSecond));
}

// It stands in lists with commas, and in JSON and protobuf, which other programs read.
Result<void> check_name(const std::string& name) {
  if (base::find_invalid_utf8(name) != std::string::npos)
    return refused("name", quoted(name), "must be valid UTF-8");
  if (trim_space(name).size() != name.size())
    return refused("name", quoted(name), "must not begin or end with white space");
  return {};
}

// As a text it would be a directory of that name, below the working directory.
Result<void> check_path(std::string_view option, const std::string& path) {
  if (path != "~" && !path.starts_with("~/") && !path.starts_with('$')) return {};
  return refused(option,
                 path,
                 "only a shell expands ~ and $: write the full path, or prefix it with ./ if the "
                 "directory really has this name");
}

Result<void> check_backup_paths(const MemberOptions& options) {
  if (auto checked = check_path("initial-backup", options.initial_backup); !checked) return checked;
  return check_path("backup-file", options.backup_file);
}

Result<void> check_peer_tls(const MemberOptions& options) {
  PortTls copy = options.peer_tls;
  Run unused;
  return complete_port_tls(
      PortUse::peers, copy, "listen-peer-urls", options.listen_peer_urls, unused);
}

Result<void> check_status_tls(const MemberOptions& options) {
  const TlsOptions& tls = options.status_tls;
  if (!tls.client_cert_auth && tls.trusted_ca_file.empty()) return {};
  return check_no_bypass(
      "--status-trusted-ca-file", "listen-status-urls", options.listen_status_urls);
}

Result<void> check_single_limits(const MemberOptions& options) {
  MemberOptions copy = options;
  OptionTable table({});
  add_member_options(table, copy);
  return check_limits(table, {});
}

Result<void> check_bindable(const ListenOption& option, bool serves_https) {
  for (const Url& url : option.urls) {
    if (option.serves_unix && url.is_unix()) continue;
    if (auto checked = check_transport(option.name, url, serves_https); !checked) return checked;
    if (url.host().contains('%'))
      return refused(
          option.name,
          url.text(),
          "cannot listen on an IPv6 address with a zone (%): use an address without a zone");
    if (url.host() != "localhost" && !is_ip_literal(url.host()))
      return refused(option.name,
                     url.text(),
                     "the host of a listen URL must be an IP address or localhost, not " +
                         quoted(url.host()) + ": use host names only in advertised URLs");
  }
  return check_listeners(std::array{option});
}

// The data directory is named after the member unless it is given.
Result<void> check_data_dir(const MemberOptions& options) {
  auto checked = check_path("data-dir", options.data_dir);
  if (checked || options.data_dir != options.name + ".etcd") return checked;
  return refused("name", options.name, "only a shell expands ~ and $: write the actual name");
}

}  // namespace

Result<void> check_listen_urls(std::string_view option,
                               std::span<const Url> urls,
                               bool serves_https) {
  return check_bindable({option, urls}, serves_https);
}

Result<void> check_listen_option(const ListenOption& option) {
  return check_bindable(option, true);
}

Result<void> check_advertise_urls(std::string_view option, std::span<const Url> urls) {
  for (const Url& url : urls) {
    if (url.host().empty() && !url.is_unix())
      return refused(option,
                     url.text(),
                     "the URL has no host: add the host name or IP address at which this member "
                     "can be reached");
  }
  return {};
}

Result<void> validate(const MemberOptions& options) {
  const auto& listen = options.listen_peer_urls;
  if (auto checked = check_single_limits(options); !checked) return checked;
  if (auto checked = check_name(options.name); !checked) return checked;
  if (auto checked = check_data_dir(options); !checked) return checked;
  if (auto checked = check_path("wal-dir", options.wal_dir); !checked) return checked;
  if (auto checked = check_backup_paths(options); !checked) return checked;
  if (auto checked = check_witness_start(options); !checked) return checked;
  if (auto checked = check_listen_urls("listen-peer-urls", listen, true); !checked) return checked;
  if (auto checked = check_peer_tls(options); !checked) return checked;
  if (auto checked = check_status_tls(options); !checked) return checked;
  if (auto checked =
          check_advertise_urls("initial-advertise-peer-urls", options.initial_advertise_peer_urls);
      !checked)
    return checked;
  if (auto checked = check_snapshot_rate(options); !checked) return checked;
  return check_timing(options);
}

}  // namespace raftkit::config
