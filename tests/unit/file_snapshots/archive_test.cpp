// The sources and sinks of file snapshots, and their format.
#include <array>
#include <stdexcept>

#include <catch2/catch.hpp>

#include "raftkit/crc32c.hpp"

#include "trees.hpp"

namespace raftkit::test::archive {

using storage::FileSnapshots;
using testing::MemoryDisk;

/// Returns what the sink installs from `bytes`. Throws if it leaves any file behind.
Result<Tree> unpacked(std::string_view bytes, std::size_t piece = 4096) {
  MemoryDisk disk;
  Tree tree;
  auto sink = FileSnapshots::open(disk, "/staging")->restore([&](const std::string& path) {
    tree = read_tree(disk, path);
    return Result<void>();
  });
  (void)testing::write_all(*sink, bytes, piece);  // commit() repeats the error
  const auto committed = sink->commit();
  if (!disk.files().empty()) throw std::logic_error("the sink has left " + disk.files().front());
  if (!committed) return committed.error();
  return tree;
}

/// Encodes archives as docs/storage-format.md specifies them, with valid checksums.
class Crafted {
 public:
  explicit Crafted(std::uint32_t version = 1) {
    std::string header = "rkitfile";
    storage::put<std::uint32_t>(header, version);
    add(header);
  }
  Crafted& directory(const std::string& name) { return entry(2, name, 0); }
  Crafted& file(const std::string& name, const std::string& content = "x") {
    return entry(1, name, content.size()).add(content).seal();
  }
  Crafted& entry(std::uint8_t kind, const std::string& name, std::uint64_t size) {
    std::string head;
    storage::put<std::uint8_t>(head, kind);
    storage::put<std::uint16_t>(head, static_cast<std::uint16_t>(name.size()));
    storage::put<std::uint64_t>(head, size);
    return add(head + name).seal();
  }
  std::string end() { return entry(0, "", 0).bytes_; }

 private:
  Crafted& add(const std::string& bytes) {
    bytes_ += bytes;
    covered_ += bytes;
    return *this;
  }
  Crafted& seal() {
    storage::put<std::uint32_t>(bytes_, crc32c(storage::bytes_of(covered_)));
    return *this;
  }
  std::string bytes_;
  std::string covered_;
};

TEST_CASE("A file or a directory arrives unchanged, however the stream is cut into pieces") {
  const Tree tree =
      GENERATE(sample_tree(), Tree{{"", testing::noise(9000)}}, Tree{{"", ""}}, Tree{{"/", ""}});
  const std::size_t piece = GENERATE(1U, 7U, 4096U);
  MemoryDisk disk;
  write_tree(disk, "/tree", tree);

  const auto bytes = testing::drain(*storage::make_file_snapshot_source(disk, {}, "/tree"), piece);

  CHECK(unpacked(bytes.value(), piece).value() == tree);
  CHECK(read_tree(disk, "/tree") == tree);
}

TEST_CASE("The bytes of a file snapshot are the specified ones, wherever the tree lies") {
  const Tree tree = {{"/a/x", "1"}, {"/a.b", ""}};
  const std::string expected =
      Crafted().directory("").directory("a").file("a.b", "").file("a/x", "1").end();

  CHECK(archive_of(tree, "/one") == expected);
  CHECK(archive_of(tree, "/some/other") == expected);
}

TEST_CASE("A sink refuses a file snapshot that is truncated or has any byte changed") {
  const std::string bytes = archive_of(sample_tree());
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    CAPTURE(at);
    std::string changed = bytes;
    changed[at] = static_cast<char>(changed[at] ^ 1);
    CHECK_FALSE(unpacked(changed));
    CHECK(code_of(unpacked(bytes.substr(0, at))) == Errc::corrupt_data);
  }
  CHECK(code_of(unpacked(bytes + "x")) == Errc::corrupt_data);
}

TEST_CASE("A sink refuses unsafe paths, although their checksums are valid") {
  const std::string name = GENERATE(as<std::string>(),
                                    "",
                                    ".",
                                    "..",
                                    "../x",
                                    "/x",
                                    "d/",
                                    "d/.",
                                    "d/..",
                                    "d/../../x",
                                    "d//x",
                                    "missing/x",
                                    std::string("d/x\0y", 5),
                                    std::string(1025, 'x'));
  CAPTURE(name);
  Crafted archive;
  archive.directory("");
  if (name.starts_with('d')) archive.directory("d");
  Crafted with_file = archive;
  Crafted with_directory = archive;

  CHECK(code_of(unpacked(with_file.file(name).end())) == Errc::corrupt_data);
  CHECK(code_of(unpacked(with_directory.directory(name).end())) == Errc::corrupt_data);
  CHECK(unpacked(archive.file("safe").end()));
}

TEST_CASE("A sink refuses a file snapshot whose entries do not form a sorted tree") {
  const std::string bytes = GENERATE(Crafted().end(),
                                     Crafted().file("no root").end(),
                                     Crafted().file("").file("below a file").end(),
                                     Crafted().directory("").file("a").file("a/b").end(),
                                     Crafted().directory("").file("a").file("a").end(),
                                     Crafted().directory("").file("b").file("a").end(),
                                     Crafted().directory("").entry(2, "sized", 1).end(),
                                     Crafted().directory("").entry(3, "unknown", 0).end());

  CHECK(code_of(unpacked(bytes)) == Errc::corrupt_data);
}

TEST_CASE("A sink tells a newer format from data that is no file snapshot") {
  CHECK(code_of(unpacked(Crafted(2).file("").end())) == Errc::not_supported);
  CHECK(code_of(unpacked("SQLite format 3")) == Errc::corrupt_data);
}

TEST_CASE("A source refuses a missing file, and a path that a sink would refuse") {
  MemoryDisk disk;
  write_tree(disk, "/tree", {{"/" + std::string(1025, 'x'), ""}});
  const auto read = [&](const std::string& path) {
    return code_of(testing::drain(*storage::make_file_snapshot_source(disk, {}, path)));
  };

  CHECK(read("/missing") == Errc::not_found);
  CHECK(read("/tree") == Errc::invalid_argument);
}

TEST_CASE("A source fails if its file shrinks while it is read") {
  MemoryDisk disk;
  write_tree(disk, "/file", {{"", testing::noise(1000)}});
  const auto source = storage::make_file_snapshot_source(disk, {}, "/file");
  std::array<std::byte, 100> start{};
  REQUIRE(source->read(start));

  disk.open_writable("/file", storage::Disk::Open::append).value()->truncate(500).value();

  CHECK(code_of(testing::drain(*source)) == Errc::io_error);
}

TEST_CASE("A lazy source produces its files at the first read, and removes them at the end") {
  MemoryDisk disk;
  const auto view = std::make_shared<int>();
  const auto source = FileSnapshots::open(disk, "/staging")
                          ->capture_lazily({}, [&disk, view](const std::string& path) {
                            write_tree(disk, path, sample_tree());
                            write_tree(disk, path + "-journal", {{"", "a file beside it"}});
                            return Result<void>();
                          });
  CHECK(disk.files().empty());
  CHECK_FALSE(source->is_prepared());

  CHECK(testing::drain(*source).value() == archive_of(sample_tree()));
  CHECK(disk.list("/staging")->empty());
  CHECK(view.use_count() == 1);
}

TEST_CASE("Each kind of source reports the size of its files") {
  MemoryDisk disk;
  const auto produce = [&disk](const std::string& path) {
    write_tree(disk, path, {{"", "12345"}});
    return Result<void>();
  };
  auto snapshots = FileSnapshots::open(disk, "/staging").value();
  REQUIRE(produce("/file"));

  CHECK(storage::make_file_snapshot_source(disk, {}, "/file")->state_bytes() == 5);
  CHECK(snapshots.capture({}, produce).value()->state_bytes() == 5);
  const auto lazy = snapshots.capture_lazily({}, produce);
  lazy->prepare();
  CHECK(lazy->state_bytes() == 5);
}

TEST_CASE("An unfinished source or sink removes its files when it is destroyed") {
  MemoryDisk disk;
  auto snapshots = FileSnapshots::open(disk, "/staging").value();
  const auto produce = [&](const std::string& path) {
    write_tree(disk, path, {{"", "content"}});
    return Result<void>();
  };
  auto source = snapshots.capture({}, produce).value();
  auto sink = snapshots.restore({});
  testing::write_all(*sink, archive_of({{"", "content"}})).value();
  CHECK(disk.files().size() == 2);

  source.reset();
  sink.reset();

  CHECK(disk.list("/staging")->empty());
}

TEST_CASE("Opening the staging directory removes what a crash has left there") {
  MemoryDisk disk;
  write_tree(disk, GENERATE("/home/staging/raftkit-staging-1", "/home/staging/1"), sample_tree());

  REQUIRE(FileSnapshots::open_directory(disk, "/home"));

  CHECK(disk.list("/home/staging")->empty());
}

TEST_CASE("The errors and exceptions of the callbacks become those of the source and the sink") {
  MemoryDisk disk;
  auto snapshots = FileSnapshots::open(disk, "/staging").value();
  const auto fails = [](const std::string&) -> Result<void> { return Errc::out_of_space; };
  const auto throws = [](const std::string&) -> Result<void> { throw std::runtime_error("no"); };
  const auto sink = snapshots.restore(fails);
  testing::write_all(*sink, archive_of(sample_tree())).value();

  CHECK(code_of(snapshots.capture({}, fails)) == Errc::out_of_space);
  CHECK(code_of(testing::drain(*snapshots.capture_lazily({}, throws))) ==
        Errc::state_machine_failed);
  CHECK(code_of(sink->commit()) == Errc::out_of_space);
  CHECK_FALSE(sink->commit());
}

}  // namespace raftkit::test::archive
