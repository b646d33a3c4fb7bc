// etcd's database file, made by hand, and ways to look at what an import has made of it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "../kvstore/machine.hpp"
#include "backup/import.hpp"
#include "backup/sha256.hpp"
#include "support/bolt_pages.hpp"
#include "watch/change_cursor.hpp"

namespace kvstore::test {

using Lines = std::vector<std::string>;

[[nodiscard]] inline std::string etcd_revision(std::uint64_t main, std::uint64_t sub = 0) {
  return mvcc::encode_number(main) + "_" + mvcc::encode_number(sub);
}

struct EtcdFile {
  void put(const std::string& key,
           const std::string& value,
           const mvcc::VersionInfo& info,
           std::uint64_t sub = 0) {
    mvccpb::KeyValue record;
    record.set_key(key);
    record.set_value(value);
    record.set_create_revision(info.create_revision);
    record.set_mod_revision(info.mod_revision);
    record.set_version(info.version);
    record.set_lease(info.lease);
    buckets["key"][etcd_revision(static_cast<std::uint64_t>(info.mod_revision), sub)] =
        record.SerializeAsString();
  }
  void erase(const std::string& key, std::uint64_t main, std::uint64_t sub = 0) {
    mvccpb::KeyValue record;
    record.set_key(key);
    buckets["key"][etcd_revision(main, sub) + "t"] = record.SerializeAsString();
  }
  void grant(const mvcc::Lease& lease) {
    EtcdLease record;
    record.set_id(lease.id);
    record.set_ttl(lease.ttl);
    record.set_remainingttl(lease.remaining);
    buckets["lease"][mvcc::encode_number(static_cast<std::uint64_t>(lease.id))] =
        record.SerializeAsString();
  }
  void add_user(const std::string& name, const std::string& hash, const Lines& roles) {
    authpb::User record;
    record.set_name(name);
    record.set_password(hash);
    for (const std::string& role : roles)
      record.add_roles(role);
    buckets["authUsers"][name] = record.SerializeAsString();
  }
  void enable_auth(std::uint64_t revision) {
    buckets["auth"] = {{"authEnabled", "\1"}, {"authRevision", mvcc::encode_number(revision)}};
  }

  /// A member's own database, in which all buckets are inline.
  [[nodiscard]] std::string database() const {
    bolt_pages::Pairs root;
    for (const auto& [name, records] : buckets)
      root.emplace_back(name, bolt_pages::inline_bucket({records.begin(), records.end()}));
    return bolt_pages::file_of({bolt_pages::leaf(2, root, 1)});
  }
  [[nodiscard]] std::string snapshot() const {
    const std::string bytes = database();
    backup::Sha256 hash;
    hash.add(bytes);
    return bytes + hash.finish().value();
  }

  std::map<std::string, std::map<std::string, std::string>> buckets = {{"key", {}}, {"meta", {}}};
};

/// Returns the file's path.
inline std::string place_file(raftkit::testing::MemoryDisk& disk, const std::string& content) {
  std::string path = "/given/backup.db";
  must(disk.create_directories("/given"));
  must(disk.open_writable(path, raftkit::storage::Disk::Open::truncate));
  disk.set_content(path, content);
  return path;
}

/// The file lies on another disk than the store. The applied index stays as it is.
inline raftkit::Result<backup::ImportSummary> import_into(Machine& machine,
                                                          const std::string& file,
                                                          backup::ImportOptions options = {}) {
  raftkit::testing::MemoryDisk disk;
  options.path = place_file(disk, file);
  options.disk = &disk;
  return backup::import_etcd_file(*machine, machine.applied(), options);
}

[[nodiscard]] inline backup::ImportOptions without_hash_check() {
  backup::ImportOptions options;
  options.hash_check = backup::ImportOptions::HashCheck::skipped;
  return options;
}

template <class Value>
void check_refusal(const raftkit::Result<Value>& result,
                   raftkit::Errc code,
                   const std::string& words) {
  CAPTURE(words);
  REQUIRE_FALSE(result.has_value());
  CHECK_THAT(result.error().message(), Catch::Contains(words));
  CHECK((result.error() == code));
}

/// What a watcher gets from the compacted revision on, such as "3 put a=2 was 1".
[[nodiscard]] inline Lines events_of(const mvcc::View& view) {
  const auto value_at = [&](std::string_view key, std::int64_t revision) {
    auto version = view.version(key, revision).value().value();
    must(mvcc::load_value(view.values(), version));
    return version.value;
  };
  Lines events;
  watch::ChangeCursor cursor(view, std::max<std::int64_t>(view.compacted(), 1), {{"", {}}});
  while (const auto revision = cursor.revision().value()) {
    must(cursor.read(*revision, [&](const mvcc::Change& change) {
      const bool is_put = change.kind == mvcc::Change::Kind::put;
      std::string event = std::to_string(*revision) + (is_put ? " put " : " delete ");
      event += change.key;
      // Watchers get no version that the compacted revision itself has superseded.
      if (is_put && !view.version(change.key, *revision).value()) return raftkit::Result<void>();
      if (is_put) event += "=" + value_at(change.key, *revision);
      if (change.previous != 0 && *revision > view.compacted())
        event += " was " + value_at(change.key, change.previous);
      events.push_back(event);
      return raftkit::Result<void>();
    }));
  }
  return events;
}

}  // namespace kvstore::test
