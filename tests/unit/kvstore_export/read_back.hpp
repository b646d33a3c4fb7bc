// Support for tests that read a bbolt file back.
#pragma once

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "backup/bolt/reader.hpp"
#include "testing/disk/memory_disk.hpp"

namespace kvstore::test {

using BucketRecords = std::vector<std::pair<std::string, std::string>>;

/// Throws if the reader finds the file damaged.
[[nodiscard]] inline BucketRecords read_bucket(const std::string& file, const std::string& bucket) {
  raftkit::testing::MemoryDisk disk;
  disk.create_directories("read").value();
  raftkit::storage::write_file_atomically(disk, "read/file", std::as_bytes(std::span(file)))
      .value();
  const auto reader = backup::bolt::Reader::open(disk.open_readable("read/file").value()).value();
  BucketRecords records;
  reader
      .for_each(bucket,
                [&](const backup::bolt::Record& record) {
                  records.emplace_back(record.key, record.value);
                  return raftkit::Result<void>();
                })
      .value();
  return records;
}

}  // namespace kvstore::test
