#include "backup/export_buckets.hpp"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "raftkit/crc32c.hpp"

#include "auth/policy.hpp"
#include "backup/export_history.hpp"
#include "mvcc/leases.hpp"
#include "mvcc/records.hpp"
#include "proto/kv.pb.h"

namespace kvstore::backup {

using raftkit::Errc;
using raftkit::Error;
using raftkit::Result;

namespace {

constexpr std::size_t kValuePieceBytes = std::size_t{1} << 20;

std::string etcd_number(std::int64_t number) {
  return mvcc::encode_number(static_cast<std::uint64_t>(number));
}

std::string etcd_revision_key(std::int64_t main, std::int64_t sub) {
  return etcd_number(main) + '_' + etcd_number(sub);
}

/// Copies a value in pieces, so that its size does not matter. The checksum is verified only at the
/// end, which is early enough because a failed export sends no hash.
Result<void> copy_from_value_file(const mvcc::ValueFiles& files,
                                  const mvcc::KeyValueView& version,
                                  const bolt::Output& output) {
  const mvcc::ValueRef& ref = version.ref;
  const auto file = files.by_number.find(ref.file);
  if (file == files.by_number.end()) return files.missing(version.key, ref);
  std::string piece;
  std::uint32_t checksum = 0;
  std::size_t done = 0;
  while (done < ref.size) {
    piece.resize(std::min(kValuePieceBytes, ref.size - done));
    const auto bytes = std::as_writable_bytes(std::span(piece));
    const auto read = file->second->read_at(ref.offset + done, bytes);
    if (!read && read.error() == Errc::not_found) return files.missing(version.key, ref);
    if (!read && read.error() != Errc::corrupt_data) return read.error();
    if (!read || *read != piece.size()) break;
    checksum = raftkit::crc32c(bytes, checksum);
    done += piece.size();
    if (auto written = output(piece); !written) return written;
  }
  if (done == ref.size && checksum == ref.checksum) return {};
  return files.damage->report("the value at offset " + std::to_string(ref.offset) + " of " +
                                  files.kind.path(files.directory, ref.file) + " is damaged",
                              version.key);
}

Result<void> copy_exported_value(const mvcc::View& view,
                                 const ExportedChange& put,
                                 const bolt::Output& output) {
  const mvcc::KeyValueView& version = put.version;
  if (version.ref.is_set()) return copy_from_value_file(view.values(), version, output);
  if (version.value.size() == put.value_bytes) return output(version.value);
  const auto stored = view.version(version.key, put.revision);
  if (!stored) return stored.error();
  if (!*stored) return view.database().corruption("the record of a version is missing");
  return output((*stored)->value);
}

/// Adds a mvccpb.KeyValue. It is encoded in three parts, so that the value need not be in memory.
Result<void> add_exported_change(const mvcc::View& view,
                                 const ExportedChange& change,
                                 bolt::TreeBuilder& tree) {
  const mvcc::VersionInfo& info = change.version.info;
  mvccpb::KeyValue fields;
  fields.mutable_key()->assign(change.version.key);
  fields.set_create_revision(info.create_revision);
  fields.set_mod_revision(info.mod_revision);
  fields.set_version(info.version);
  std::string head = fields.SerializeAsString();
  const std::string key = etcd_revision_key(change.revision, change.sub);
  if (change.is_deletion) return bolt::add_record(tree, key + 't', head);
  if (change.value_bytes > 0) {
    constexpr int length_delimited = 2;
    head.push_back((mvccpb::KeyValue::kValueFieldNumber << 3) | length_delimited);
    std::size_t length = change.value_bytes;
    for (; length >= 0x80; length >>= 7)
      head.push_back(static_cast<char>((length & 0x7f) | 0x80));
    head.push_back(static_cast<char>(length));
  }
  fields.Clear();
  fields.set_lease(info.lease);
  const std::string tail = fields.SerializeAsString();
  return tree.add(
      key, head.size() + change.value_bytes + tail.size(), [&](const bolt::Output& output) {
        Result<void> written = output(head);
        if (written) written = copy_exported_value(view, change, output);
        return written ? output(tail) : written;
      });
}

Result<void> add_exported_leases(const mvcc::View& view,
                                 const std::function<Result<void>()>& on_record,
                                 bolt::TreeBuilder& tree) {
  Result<void> added;
  const auto scanned = mvcc::scan_leases(view, [&](const mvcc::Lease& lease) {
    EtcdLease record;
    record.set_id(lease.id);
    record.set_ttl(lease.ttl);
    // The checkpoint is left out. By default etcd would not clear it when the lease is renewed.
    added = bolt::add_record(tree, etcd_number(lease.id), record.SerializeAsString());
    if (added) added = on_record();
    return added.has_value();
  });
  return scanned ? added : scanned;
}

Result<void> add_exported_meta(const mvcc::View& view, bolt::TreeBuilder& tree) {
  auto added =
      bolt::add_record(tree, "consistent_index", mvcc::encode_number(view.position().applied));
  if (!added || view.compacted() <= 0) return added;
  const std::string compacted = etcd_revision_key(view.compacted(), 0);
  added = bolt::add_record(tree, "finishedCompactRev", compacted);
  return added ? bolt::add_record(tree, "scheduledCompactRev", compacted) : added;
}

/// The secret that signs tokens is left out, so a backup cannot be used to forge one.
Result<void> add_exported_settings(const auth::Policy& policy, bolt::TreeBuilder& tree) {
  auto added = bolt::add_record(tree, "authEnabled", std::string(1, policy.is_enabled() ? 1 : 0));
  if (!added) return added;
  return bolt::add_record(tree, "authRevision", mvcc::encode_number(policy.settings.revision()));
}

/// kvstore accepts longer names than bbolt can store.
Result<void> add_named_record(bolt::TreeBuilder& tree,
                              const std::string& name,
                              const google::protobuf::MessageLite& record) {
  if (name.size() <= bolt::TreeBuilder::kLongestKey)
    return bolt::add_record(tree, name, record.SerializeAsString());
  return Error(Errc::invalid_argument,
               "a user or role has a name of " + std::to_string(name.size()) +
                   " bytes, but etcd's snapshot file allows only " +
                   std::to_string(bolt::TreeBuilder::kLongestKey) + "; delete that user or role");
}

Result<void> add_exported_users(const auth::Policy& policy, bolt::TreeBuilder& tree) {
  for (const auto& [name, user] : policy.users) {
    authpb::User record;
    record.set_name(name);
    record.set_password(user->password_hash());
    *record.mutable_roles() = user->roles();
    record.mutable_options()->set_no_password(user->no_password());
    if (auto added = add_named_record(tree, name, record); !added) return added;
  }
  return {};
}

Result<void> add_exported_roles(const auth::Policy& policy, bolt::TreeBuilder& tree) {
  for (const auto& [name, role] : policy.roles) {
    authpb::Role record;
    record.set_name(name);
    *record.mutable_keypermission() = role->record.permissions();
    if (auto added = add_named_record(tree, name, record); !added) return added;
  }
  return {};
}

}  // namespace

std::vector<bolt::BucketSource> etcd_buckets(const mvcc::View& view,
                                             const RecordSorter& history,
                                             const HistorySummary& summary,
                                             const std::function<Result<void>()>& on_record) {
  using Tree = bolt::TreeBuilder;
  const auth::Policy& policy = *view.position().policy;
  const auto add_changes = [&](Tree& tree) {
    std::int64_t last = 1;
    auto done = for_each_change(view, history, [&](const ExportedChange& change) {
      last = change.revision;
      const auto added = add_exported_change(view, change, tree);
      return added ? on_record() : added;
    });
    if (!done || last >= view.revision()) return done;
    // etcd's tools take the revision from the last record, and mark a bump with an empty one.
    return bolt::add_record(tree, etcd_revision_key(view.revision(), 0), "");
  };
  const auto add_meta = [&](Tree& tree) {
    auto added = add_exported_meta(view, tree);
    if (!added || !summary.has_compressed_values) return added;
    return bolt::add_record(tree, kCompressedValuesKey, "1");
  };
  return {{"alarm"},
          {"auth", [&](Tree& tree) { return add_exported_settings(policy, tree); }},
          {"authRoles", [&](Tree& tree) { return add_exported_roles(policy, tree); }},
          {"authUsers", [&](Tree& tree) { return add_exported_users(policy, tree); }},
          {"cluster"},
          {"key", add_changes},
          {"lease", [&](Tree& tree) { return add_exported_leases(view, on_record, tree); }},
          {"members"},
          {"members_removed"},
          {"meta", add_meta}};
}

}  // namespace kvstore::backup
