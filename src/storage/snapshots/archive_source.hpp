// A snapshot source that reads a file or a directory tree.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "raftkit/disk.hpp"
#include "raftkit/snapshot.hpp"

#include "storage/snapshots/archive_packer.hpp"

namespace raftkit::storage {

/// Owner: one thread at a time.
class ArchiveSource final : public SnapshotSource {
 public:
  /// `pin` keeps a snapshot store from removing the tree. It is null unless a store owns the tree.
  ArchiveSource(Disk& disk, SnapshotMeta meta, std::string root, std::shared_ptr<const void> pin)
      : pin_(std::move(pin)),
        meta_(std::move(meta)),
        root_(std::move(root)),
        bytes_(tree_bytes(disk, root_)),
        packer_(disk, root_) {}

  [[nodiscard]] const SnapshotMeta& meta() const override { return meta_; }
  [[nodiscard]] std::uint64_t state_bytes() const override { return bytes_; }
  Result<std::size_t> read(std::span<std::byte> buffer) override { return packer_.read(buffer); }

  [[nodiscard]] const std::string& root() const { return root_; }
  /// Returns whether a sink may take hard links to the files. A store's files are verified and
  /// durable, and the store gives them up afterwards. The application's files must stay unchanged.
  [[nodiscard]] bool can_be_linked() const { return pin_ != nullptr; }

 private:
  std::shared_ptr<const void> pin_;
  SnapshotMeta meta_;
  std::string root_;
  std::uint64_t bytes_;
  ArchivePacker packer_;
};

}  // namespace raftkit::storage
