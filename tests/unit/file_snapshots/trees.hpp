// Directory trees as maps, for the tests of file snapshots.
#pragma once

#include <map>
#include <string>

#include "raftkit/file_snapshot.hpp"

#include "storage/disk/path.hpp"
#include "storage/encoding.hpp"
#include "testing/conformance/batches.hpp"
#include "testing/conformance/snapshots.hpp"
#include "testing/disk/memory_disk.hpp"

namespace raftkit::test {

/// Contents by the path after the root: "" is the root, and a path that ends in "/" is a directory.
using Tree = std::map<std::string, std::string>;

inline void write_tree(storage::Disk& disk, const std::string& root, const Tree& tree) {
  for (const auto& [name, content] : tree) {
    const std::string path = root + name;
    const bool is_directory = path.ends_with('/');
    disk.create_directories(is_directory ? path.substr(0, path.size() - 1)
                                         : storage::parent_directory(path))
        .value();
    if (!is_directory)
      storage::write_file_atomically(disk, path, storage::bytes_of(content)).value();
  }
}

inline Tree read_tree(storage::Disk& disk, const std::string& root, const std::string& name = "") {
  const auto children = disk.list(root + name);
  if (!children) return {{name, storage::read_file(disk, root + name, 64 << 20).value()}};
  Tree tree = {{name + "/", ""}};
  const std::string prefix = name + "/";
  for (const std::string& child : *children)
    tree.merge(read_tree(disk, root, prefix + child));
  return tree;
}

inline std::string archive_of(const Tree& tree, const std::string& root = "/tree") {
  testing::MemoryDisk disk;
  write_tree(disk, root, tree);
  return testing::drain(*storage::make_file_snapshot_source(disk, {}, root)).value();
}

/// "a.b" sorts between the directory "a" and its files.
inline Tree sample_tree() {
  return {{"/", ""},
          {"/a/", ""},
          {"/a/empty", ""},
          {"/a/nothing/", ""},
          {"/a/table", testing::noise(700)},
          {"/a.b", "text"}};
}

template <class T>
error_code code_of(const Result<T>& result) {
  return result ? error_code() : result.error().code();
}

}  // namespace raftkit::test
