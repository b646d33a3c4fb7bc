#include "assembly/identity.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "raftkit/detail/text.hpp"

#include "base/text/text.hpp"
#include "transport/url.hpp"
#include "wire/crc32c.hpp"

namespace raftkit::assembly {

namespace {

constexpr std::string_view kFirstLine = "raftkit member identity, format 1";
constexpr std::string_view kFirstLineOfHost = "raftkit host identity, format 2";
constexpr std::string_view kFirstLineOfWitness = "raftkit witness identity, format 3";
constexpr std::size_t kMaxBytes = kMaxMembershipBytes;

std::string checksum(std::string_view text) {
  return to_hex(wire::crc32c(std::as_bytes(std::span(text))));
}

std::string founder_lines(const std::vector<Member>& founders) {
  std::string lines;
  for (const Member& founder : founders)
    lines += "founder=" + to_hex(founder.id.value) + " " + config::join(founder.peer_urls) + "\n";
  return lines;
}

std::string body(const Identity& identity) {
  const std::string ids = "\ncluster=" + to_hex(identity.cluster.value) +
                          "\nmember=" + to_hex(identity.member.value) +
                          "\nstore=" + to_hex(identity.store.value) + "\n";
  if (identity.is_host)
    return std::string(kFirstLineOfHost) + ids + founder_lines(identity.founders);
  if (identity.is_witness) return std::string(kFirstLineOfWitness) + ids;
  return std::string(kFirstLine) + ids +
         "state_machine=" + (identity.kind == StateMachineKind::on_disk ? "on_disk" : "in_memory") +
         "\n";
}

/// The value of "key=value" at the front of `text`, which is then shorter by that line.
std::string_view take_value(std::string_view& text, std::string_view key) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  if (!line.starts_with(key) || line.size() <= key.size() || line[key.size()] != '=') return {};
  return line.substr(key.size() + 1);
}

std::uint64_t from_hex(std::string_view digits) {
  return parse_number<std::uint64_t>(digits, 16).value_or(0);
}

std::vector<Member> take_founders(std::string_view& text) {
  std::vector<Member> founders;
  while (text.starts_with("founder=")) {
    const std::string_view value = take_value(text, "founder");
    const std::size_t space = value.find(' ');
    if (space == std::string_view::npos) break;
    founders.push_back({.id = NodeId{from_hex(value.substr(0, space))},
                        .peer_urls = transport::split(value.substr(space + 1))});
  }
  return founders;
}

constexpr std::array<std::string_view, 13> kOurs = {"advertised",
                                                    "advertised.tmp",
                                                    "identity",
                                                    "identity.tmp",
                                                    "lock",
                                                    "log",
                                                    "groups",
                                                    "program",
                                                    "requests",
                                                    "restored",
                                                    "snapshots",
                                                    "state",
                                                    "wal"};

// etcd's log has names of two numbers, "0000000000000000-0000000000000000.wal".
bool is_etcds(storage::Disk& disk, const std::string& member) {
  if (disk.exists(member + "/snap/db")) return true;
  const auto names = disk.list(member + "/wal");
  return names && std::any_of(names->begin(), names->end(), [](const std::string& name) {
           return name.size() == 37 && name[16] == '-' && name.ends_with(".wal");
         });
}

// What is in the way of nothing, but may mean that a member's data are elsewhere.
std::string strangers(storage::Disk& disk, const std::string& directory) {
  std::string found;
  const auto add = [&](const std::string& prefix, const auto& is_expected) {
    const auto names = disk.list(directory + "/" + prefix);
    if (!names) return;
    for (const std::string& name : *names) {
      if (name.starts_with('.') || name == "lost+found" || is_expected(name)) continue;
      found += (found.empty() ? "" : ", ") + prefix + name;
    }
  };
  add("", [](const std::string& name) { return name == "member"; });
  add("member/", [](const std::string& name) { return std::ranges::contains(kOurs, name); });
  return found;
}

}  // namespace

Result<void> write_identity(storage::Disk& disk,
                            const std::string& path,
                            const Identity& identity) {
  const std::string text = body(identity) + "checksum=" + checksum(body(identity)) + "\n";
  return write_file_atomically(disk, path, std::as_bytes(std::span(text)));
}

Result<Identity> read_identity(storage::Disk& disk, const std::string& path) {
  auto content = read_file(disk, path, kMaxBytes);
  if (!content) return std::move(content).error();
  std::string_view text = *content;
  text.remove_prefix(std::min(text.size(), text.find('\n') + 1));
  Identity identity;
  identity.cluster = ClusterId{from_hex(take_value(text, "cluster"))};
  identity.member = NodeId{from_hex(take_value(text, "member"))};
  identity.store = StoreId{from_hex(take_value(text, "store"))};
  identity.is_host = content->starts_with(kFirstLineOfHost);
  identity.is_witness = content->starts_with(kFirstLineOfWitness);
  identity.founders = take_founders(text);
  const std::string_view kind = take_value(text, "state_machine");
  identity.kind = kind == "on_disk" ? StateMachineKind::on_disk : StateMachineKind::in_memory;
  const bool is_intact = *content == body(identity) + "checksum=" + checksum(body(identity)) + "\n";
  if (!is_intact) return Error(Errc::corrupt_data, path + " is damaged");
  return identity;
}

Result<void> check_directory(storage::Disk& disk, const std::string& directory, LogSink& log) {
  const std::string member = directory + "/member";
  if (disk.exists(member + "/identity")) return {};
  const std::string where = "--data-dir " + directory;
  if (is_etcds(disk, member) || is_etcds(disk, directory))
    return Error(Errc::invalid_option,
                 where +
                     " holds the data of etcd, which this program cannot read. They were left as "
                     "they are: choose another --data-dir");
  if (disk.exists(directory + "/identity") && disk.exists(directory + "/snapshots"))
    return Error(Errc::invalid_option,
                 where + " is a subdirectory of a data directory: use its parent directory");
  if (const std::string found = strangers(disk, directory); !found.empty())
    log.log(LogLevel::warn,
            "data_dir_not_empty",
            "--data-dir contains other files but no member data; if it is the wrong directory, "
            "stop this member",
            {{"data-dir", directory}, {"found", found}});
  return {};
}

Result<void> check_owner(const Identity& identity,
                         const config::InitialCluster& cluster,
                         const config::MemberOptions& options) {
  const config::ClusterMember* const named = cluster.find(options.name);
  const auto owner = std::find_if(
      cluster.members.begin(), cluster.members.end(), [&](const config::ClusterMember& member) {
        return member.id == identity.member;
      });
  const bool is_anothers = cluster.id == identity.cluster && named != nullptr &&
                           owner != cluster.members.end() && named->id != identity.member;
  if (!is_anothers) return {};
  return Error(Errc::invalid_option,
               "--data-dir " + options.data_dir + " belongs to member " + owner->name +
                   ", not to --name " + options.name + ": give each member its own directory");
}

}  // namespace raftkit::assembly
