// A member whose process has no file descriptor left for a while.
#include <cerrno>
#include <system_error>

#include "storage/disk/disk_wrapper.hpp"
#include "storage/disk/posix_file.hpp"
#include "unit/service/services.hpp"

namespace raftkit::test::descriptors {

/// Thread-safe.
class ScarceDescriptors final : public storage::DiskWrapper {
 public:
  enum class Lacking : std::uint8_t { never, always, for_reading, for_directories };

  ScarceDescriptors() : DiskWrapper(storage::posix_disk()) {}

  Result<std::unique_ptr<storage::WritableFile>> open_writable(const std::string& path,
                                                               Open mode) override {
    if (lacks_for(Lacking::always)) return failure(path);
    return DiskWrapper::open_writable(path, mode);
  }
  Result<std::unique_ptr<storage::ReadableFile>> open_readable(const std::string& path) override {
    if (lacks_for(Lacking::for_reading)) return failure(path);
    return DiskWrapper::open_readable(path);
  }
  Result<void> sync_directory(const std::string& path) override {
    if (lacks_for(Lacking::for_directories)) return failure(path);
    return {};
  }

  std::atomic<Lacking> lacking = Lacking::never;

 private:
  [[nodiscard]] bool lacks_for(Lacking use) const {
    return lacking == Lacking::always || lacking == use;
  }
  static Error failure(const std::string& path) {
    return storage::posix::system_error("open", path, EMFILE);
  }
};

TEST_CASE("The log pauses while it cannot open a file, and loses nothing") {
  using enum ScarceDescriptors::Lacking;
  ScarceDescriptors disk;
  Services services(1);
  const auto log = std::make_shared<Lines>();
  LaunchOptions options = services.member(0);
  options.disk = &disk;
  options.log_sink = log;
  options.member.unsafe_no_fsync = false;
  options.member.log_storage =
      GENERATE(config::LogStorageKind::wal, config::LogStorageKind::leveldb);
  const Service& member = services.start(0, options);
  ask(member, "a");
  disk.lacking = GENERATE(always, for_reading, for_directories);
  CAPTURE(options.member.log_storage, disk.lacking.load());

  const Bytes command = Bytes::copy_of(std::string(1 << 20, 'a'));
  std::uint64_t acknowledged = 1;
  while (!must(member.status()).log_full) {
    acknowledged += member.propose(command, {.timeout = std::chrono::milliseconds(300)}) ? 1U : 0U;
    REQUIRE((acknowledged < 300 && !must(member.status()).failure));
  }

  CHECK_THAT(log->of("log_full").at(0).tail(), Catch::Contains("Too many open files"));
  disk.lacking = never;
  wait_until([&] { return !must(member.status()).log_full; });
  const std::uint64_t count = std::stoull(ask(member, "a"));
  CHECK(count > acknowledged);
  services.stop(0);
  CHECK(std::stoull(ask(services.start(0, options), "a")) == count + 1);
}

TEST_CASE("A state machine that lacks a descriptor for its next deadline only pauses") {
  struct Reading final : CounterMachine {
    explicit Reading(const std::atomic<bool>& given) : lacks(given) {}
    [[nodiscard]] std::optional<TimedCommand> next_timed_command() const override {
      if (lacks) throw std::system_error(EMFILE, std::generic_category(), "cannot open a table");
      return std::nullopt;
    }
    const std::atomic<bool>& lacks;
  };
  std::atomic<bool> lacks = false;
  Services services(1);
  services.machine = [&](const auto&) { return with_sessions(std::make_unique<Reading>(lacks)); };
  const Service& member = services.start(0);
  ask(member, "a");
  lacks = true;
  member.propose(Bytes::copy_of("a"), {}, [](const auto&) {});
  wait_until([&] { return must(member.status()).log_full; });

  lacks = false;

  wait_until([&] { return !must(member.status()).log_full; });
  CHECK(ask(member, "a") == "3");
}

}  // namespace raftkit::test::descriptors
