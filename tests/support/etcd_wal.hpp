// A writer of etcd's WAL files, for the tests of their reader.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "raftkit/crc32c.hpp"
#include "raftkit/disk.hpp"

namespace kvstore::test {

inline constexpr const char* kFirstWalName = "0000000000000000-0000000000000000.wal";

[[nodiscard]] inline std::string varint(std::uint64_t value) {
  std::string bytes;
  for (; value >= 0x80; value >>= 7)
    bytes += static_cast<char>((value & 0x7F) | 0x80);
  return bytes + static_cast<char>(value);
}

/// Encodes one field of a protobuf message.
[[nodiscard]] inline std::string field(std::uint64_t number, std::uint64_t value) {
  return varint(number << 3) + varint(value);
}
[[nodiscard]] inline std::string field(std::uint64_t number, std::string_view bytes) {
  return varint(number << 3 | 2) + varint(bytes.size()).append(bytes);
}

/// Creates the file durably, with its directories.
inline void put_file(raftkit::storage::Disk& disk, const std::string& path, std::string_view text) {
  disk.create_directories(path.substr(0, path.rfind('/'))).value();
  write_file_atomically(disk, path, std::as_bytes(std::span(text))).value();
}

class EtcdWal {
 public:
  // Above 2^53, so a double cannot hold it.
  static constexpr std::uint64_t kMember = 0x8e9e05c52164694d;
  static constexpr std::uint64_t kCluster = 0xcdf818194e3a8c32;

  EtcdWal() { begin_file(kMember); }

  /// As `etcdctl snapshot restore` writes it. The members have consecutive IDs.
  [[nodiscard]] static EtcdWal restored(std::uint64_t members) {
    EtcdWal wal;
    wal.snapshot(0);
    for (std::uint64_t at = 0; at < members; ++at) {
      const std::string json = R"({"id":)" + std::to_string(kMember + at) +
                               R"(,"peerURLs":["http://10.0.0.)" + std::to_string(at + 1) +
                               R"(:2380"],"name":"m"})";
      const std::string change =
          field(1, 0) + field(2, 0) + field(3, kMember + at) + field(4, json);
      wal.record(2, field(1, 1) + field(2, 1) + field(3, at + 1) + field(4, change));
    }
    return wal.state(1, members).snapshot(members);
  }

  EtcdWal& record(std::uint64_t type, std::string_view data) {
    crc_ = raftkit::crc32c(std::as_bytes(std::span(data)), crc_);
    const std::string encoded =
        field(1, type) + field(2, crc_) + (data.empty() ? "" : field(3, data));
    const std::uint64_t padding = (8 - encoded.size() % 8) % 8;
    const std::uint64_t word = encoded.size() | (padding == 0 ? 0 : (0x80 | padding) << 56);
    for (int at = 0; at < 8; ++at)
      bytes_ += static_cast<char>(word >> (8 * at));
    bytes_.append(encoded).append(padding, '\0');
    return *this;
  }
  EtcdWal& entry(std::uint64_t index, std::string_view data) {
    return record(2, field(1, 0) + field(2, 2) + field(3, index) + field(4, data));
  }
  /// A request whose kind is the top-level field `number`.
  EtcdWal& request(std::uint64_t index, std::uint64_t number) {
    return entry(index, field(number, "") + field(100, field(1, index)));
  }
  EtcdWal& state(std::uint64_t term, std::uint64_t commit) {
    return record(3, field(1, term) + field(2, kMember) + field(3, commit));
  }
  EtcdWal& snapshot(std::uint64_t index) { return record(5, field(1, index) + field(2, 1)); }

  /// Returns the current file, and begins the next one.
  std::string cut(std::uint64_t member = kMember) {
    std::string file = std::exchange(bytes_, {});
    begin_file(member);
    return file;
  }
  [[nodiscard]] const std::string& bytes() const { return bytes_; }

 private:
  void begin_file(std::uint64_t member) {
    record(4, "").record(1, field(1, member) + field(2, kCluster));
  }

  std::string bytes_;
  std::uint32_t crc_ = 0;
};

}  // namespace kvstore::test
