#include "config/ignored_guard.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <vector>

#include "base/text/text.hpp"
#include "config/go_values.hpp"
#include "config/nearest_name.hpp"
#include "config/unknown_name.hpp"

namespace raftkit::config {

namespace {

struct GuardKind {
  std::string_view client_flag;
  std::string_view other_flag;  ///< behind "peer-" or "status-"
  std::string_view key;
  std::string_view stems;  ///< A name with one of these means this check.
};

/// The first row that fits counts, because a name for a CRL or for names may also mention the CA.
constexpr auto kGuardKinds = std::to_array<GuardKind>({
    {"client-crl-file", "crl-file", "crl-file", "crl revocation revoked"},
    {"client-cert-allowed-cn", "cert-allowed-cn", "allowed-cn", "allowedcn allowedcommon"},
    {"client-cert-allowed-hostname",
     "cert-allowed-hostname",
     "allowed-hostname",
     "allowedhostname allowedname certallowed"},
    {"client-cert-auth",
     "client-cert-auth",
     "client-cert-auth",
     "certauth clientauth verifyclient requireclient mtls"},
    {"trusted-ca-file",
     "trusted-ca-file",
     "trusted-ca-file",
     "trustedca cafile cacert cacrt capem capath cabundle clientca rootca"},
    {"host-whitelist", "", "host-whitelist", "whitelist"},
});

const GuardKind* guard_kind_of(const OptionTable& table, const std::string& name) {
  std::string letters = name;
  std::erase_if(letters, [](unsigned char each) { return std::isalpha(each) == 0; });
  const auto has_stem = [&letters](std::string_view stem) { return letters.contains(stem); };
  // The names of other options, such as --discovery-cacert, mean what they say.
  const bool is_other_option = table.find(name) != nullptr || look_up(table, name).is_etcds;
  for (const GuardKind& kind : kGuardKinds) {
    const std::string other(kind.other_flag);
    const std::array names = {
        std::string(kind.client_flag), "peer-" + other, "status-" + other, std::string(kind.key)};
    if (std::ranges::contains(names, name)) return &kind;
    if (!is_other_option && std::ranges::any_of(split(kind.stems, ' '), has_stem)) return &kind;
  }
  if (is_other_option) return nullptr;
  if (name == "ca" || name.ends_with("-ca") || name.ends_with("_ca"))
    return guard_kind_of(table, "trusted-ca-file");
  const std::string meant = look_up(table, name).nearest.value_or(name);
  if (table.find(meant) != nullptr) return guard_kind_of(table, meant);
  const auto* const nearest = std::ranges::find_if(kGuardKinds, [&name](const GuardKind& kind) {
    return nearest_name(name, std::array{std::string(kind.key)}).has_value();
  });
  return nearest == kGuardKinds.end() ? nullptr : nearest;
}

const OptionRow* guarded_row(const OptionTable& table, const std::string& flag) {
  const OptionRow* const row = table.find(flag);
  return row != nullptr && row->is_guarded ? row : nullptr;
}

bool asks_for_something(const std::string& value) {
  const auto is_on = parse_boolean(value);
  return !value.empty() && (!is_on || *is_on);
}

std::string value_of(const OptionTable& table, const std::string& flag) {
  const OptionRow* const row = guarded_row(table, flag);
  return row == nullptr ? "" : row->value->text();
}

bool is_in_force(const OptionTable& table, const std::string& flag, const std::string& value) {
  const std::string effective = value_of(table, flag);
  if (constexpr std::string_view suffix = "client-cert-auth"; flag.ends_with(suffix)) {
    // A CA file and allowed names make a port ask for certificates too.
    const std::string port = flag.substr(0, flag.size() - suffix.size());
    const std::string names = (port.empty() ? "client-" : port) + "cert-allowed-";
    return effective == "true" ||
           std::ranges::any_of(
               std::array{port + "trusted-ca-file", names + "cn", names + "hostname"},
               [&](const auto& each) { return !value_of(table, each).empty(); });
  }
  std::error_code unreadable;
  if (flag.ends_with("-file"))
    return value == effective || std::filesystem::equivalent(value, effective, unreadable);
  const auto is_asked_for = [&value](std::string_view name) {
    return std::ranges::contains(split(value, ','), name, trim_space);
  };
  return value == "*" ||
         (!effective.empty() && std::ranges::all_of(split(effective, ','), is_asked_for));
}

}  // namespace

/// As in etcd, a name that names no port means the client port.
std::optional<std::string> guard_meant_by(const OptionTable& table, const IgnoredSetting& setting) {
  const std::size_t dot = setting.name.rfind('.');
  const std::string sections = dot == std::string::npos ? "" : setting.name.substr(0, dot);
  const std::string name = setting.name.substr(dot + 1);
  const GuardKind* const kind = guard_kind_of(table, name);
  if (kind == nullptr) return {};
  if (kind->other_flag.empty()) {
    const std::string flag(kind->client_flag);
    return guarded_row(table, flag) == nullptr ? std::nullopt : std::optional(flag);
  }
  // "client-trusted-ca-file" is nearest to the peers' option, but does not mean it.
  std::string meant = setting.name;
  if (!sections.contains("client") && !name.starts_with("client") && !meant.contains("server"))
    meant += " " + look_up(table, name).nearest.value_or("");
  const bool has_clients = guarded_row(table, "trusted-ca-file") != nullptr;
  std::string port;
  if (meant.contains("peer") || (!has_clients && setting.is_key && !sections.contains("client")))
    port = "peer-";
  if (meant.contains("status")) port = "status-";
  if (guarded_row(table, port + "trusted-ca-file") == nullptr) return {};
  return port + std::string(port.empty() ? kind->client_flag : kind->other_flag);
}

Result<void> check_ignored(const OptionTable& table,
                           const IgnoredSetting& setting,
                           const std::string& text,
                           bool is_file_used) {
  const auto flag = guard_meant_by(table, setting);
  if (!flag || !asks_for_something(setting.value) || is_in_force(table, *flag, setting.value))
    return {};
  std::string remedy = "the program has no such check, so remove this setting";
  if (const OptionRow* const row = guarded_row(table, *flag)) {
    remedy =
        "set " +
        (is_file_used ? row->option.file_key + " in the file" : table.environment_variable(*flag)) +
        " to this value, or remove this setting";
  }
  return Error(Errc::invalid_option, text + ". A check of callers is never ignored: " + remedy);
}

}  // namespace raftkit::config
