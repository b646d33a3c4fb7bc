#include "control/tool_disk.hpp"

#include <algorithm>

namespace raftkit::control {

namespace {

constexpr const char* kHasHung =
    "raftkit-ctl or its disk has not answered for too long, so the member has given up";

}  // namespace

class ToolDisk::File final : public storage::WritableFile, public storage::ReadableFile {
 public:
  File(ToolDisk& disk, std::string path, std::uint64_t size)
      : disk_(disk), path_(std::move(path)), size_(size) {}

  Result<void> append(std::span<const std::byte> bytes) override { return write_at(size_, bytes); }
  Result<void> write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    size_ = std::max(size_, offset + bytes.size());
    return disk_.run({Kind::write, path_, std::string(Bytes::copy_of(bytes).view()), offset});
  }
  Result<void> preallocate(std::uint64_t /*size*/) override { return Errc::not_supported; }
  Result<void> truncate(std::uint64_t /*size*/) override { return Errc::not_supported; }
  Result<void> sync() override { return disk_.run({Kind::sync, path_}); }
  Result<std::size_t> read_at(std::uint64_t offset, std::span<std::byte> buffer) const override {
    const auto read = disk_.ask({Kind::read, path_, {}, offset, buffer.size()});
    if (!read) return read.error();
    const std::size_t count = std::min(buffer.size(), read->data.size());
    std::ranges::copy(std::as_bytes(std::span(read->data)).first(count), buffer.begin());
    return count;
  }
  [[nodiscard]] std::uint64_t size() const override { return size_; }

 private:
  ToolDisk& disk_;
  std::string path_;
  std::uint64_t size_;
};

void ToolDisk::on_answer(const Result<FileAnswer>& answer) {
  const std::lock_guard lock(mutex_);
  awaited_(answer && answer->error != Errc{} ? Error(answer->error, answer->data) : answer);
}

Result<FileAnswer> ToolDisk::ask(FileCall call) {
  const detail::Awaited<FileAnswer> answer;
  {
    const std::lock_guard lock(mutex_);
    if (has_hung_) return Error(Errc::timed_out, kHasHung);
    awaited_ = answer;
  }
  const bool is_sync = call.kind == Kind::sync || call.kind == Kind::sync_directory;
  send_({Reply::Kind::file, {}, std::move(call)});
  auto given = answer.wait(stop_, std::chrono::minutes(is_sync ? 30 : 1));
  if (given || given.error() != Errc::timed_out || !given.error().detail().empty()) return given;
  // A late answer would be taken for that of the next call.
  const std::lock_guard lock(mutex_);
  has_hung_ = true;
  return Error(Errc::timed_out, kHasHung);
}

Result<void> ToolDisk::run(FileCall call) {
  const auto answer = ask(std::move(call));
  return answer ? Result<void>() : answer.error();
}

Result<std::unique_ptr<storage::WritableFile>> ToolDisk::open_writable(const std::string& path,
                                                                       Open mode) {
  if (mode != Open::truncate) return Errc::not_supported;
  if (auto created = run({Kind::create, path}); !created) return std::move(created).error();
  return std::make_unique<File>(*this, path, 0);
}

Result<std::unique_ptr<storage::ReadableFile>> ToolDisk::open_readable(const std::string& path) {
  const auto size = file_size(path);
  if (!size) return size.error();
  return std::make_unique<File>(*this, path, *size);
}

Result<std::vector<std::string>> ToolDisk::list(const std::string& directory) {
  auto answer = ask({Kind::list, directory});
  if (!answer) return answer.error();
  return std::move(answer->names);
}

Result<std::uint64_t> ToolDisk::file_size(const std::string& path) {
  const auto answer = ask({Kind::open, path});
  if (!answer) return answer.error();
  return answer->size;
}

Result<std::unique_ptr<storage::FileLock>> ToolDisk::lock(const std::string& path) {
  if (auto locked = run({Kind::lock, path}); !locked) return std::move(locked).error();
  return std::make_unique<storage::FileLock>();
}

}  // namespace raftkit::control
