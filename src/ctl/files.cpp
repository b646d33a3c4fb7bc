#include "ctl/files.hpp"

#include <algorithm>
#include <filesystem>
#include <span>
#include <unistd.h>
#include <utility>

namespace raftkit::ctl {

using control::FileAnswer;
using control::FileCall;
using Kind = FileCall::Kind;

namespace {

bool only_reads(Kind kind) {
  return kind == Kind::open || kind == Kind::read || kind == Kind::list;
}

}  // namespace

Files::Files(const control::Request& request, control::OtherSide member)
    : path_(request.opens_files ? request.words.at(1) : ""),
      may_write_(request.words.front() == "backup"),
      member_(std::move(member)) {}

Files::~Files() {
  if (!unfinished_.empty()) (void)disk_.remove_file(unfinished_);
}

FileAnswer Files::answer(const FileCall& call) {
  if (!permits(call))
    return {Errc::invalid_argument, "the tool refuses the member's access to " + call.path};
  FileAnswer given;
  const Result<void> done = only_reads(call.kind) ? read(call, given) : write(call);
  if (done) return given;
  return {static_cast<Errc>(done.error().code().value()), done.error().message()};
}

bool Files::permits(const FileCall& call) const {
  const auto is_named = [this](const std::string& path) {
    const std::filesystem::path parts(path);
    return path == path_ || path == path_ + ".tmp" ||
           (parts.parent_path() == path_ && parts.filename() != "..");
  };
  if (path_.empty() || (!may_write_ && !only_reads(call.kind))) return false;
  return call.kind == Kind::sync_directory ||
         (is_named(call.path) && (call.kind != Kind::rename || is_named(call.data)));
}

Result<void> Files::read(const FileCall& call, FileAnswer& answer) {
  if (call.kind == Kind::list) {
    auto names = disk_.list(call.path);
    if (!names) return names.error();
    answer.names = *std::move(names);
  } else if (call.kind == Kind::open) {
    auto opened = disk_.open_readable(call.path);
    if (!opened) return opened.error();
    readable_ = *std::move(opened);
    answer.size = readable_->size();
  } else {
    if (readable_ == nullptr) return Errc::invalid_argument;
    answer.data.resize(std::min<std::uint64_t>(call.size, control::kMaxFileAnswerBytes - 64));
    const auto count =
        readable_->read_at(call.offset, std::as_writable_bytes(std::span(answer.data)));
    if (!count) return count.error();
    answer.data.resize(*count);
  }
  return {};
}

Result<void> Files::write(const FileCall& call) {
  if ((call.kind == Kind::write || call.kind == Kind::sync) && writable_ == nullptr)
    return Errc::invalid_argument;
  switch (call.kind) {
    case Kind::create:
      return create(call.path);
    case Kind::write:
      return call.offset == writable_->size()
                 ? writable_->append(std::as_bytes(std::span(call.data)))
                 : writable_->write_at(call.offset, std::as_bytes(std::span(call.data)));
    case Kind::sync:
      return writable_->sync();
    case Kind::lock:
      return lock(call.path);
    case Kind::rename:
      if (auto renamed = disk_.rename(call.path, call.data); !renamed) return renamed;
      unfinished_.clear();
      return {};
    case Kind::remove:
      return disk_.remove_file(call.path);
    case Kind::make_directory:
      return make_directory(call.path);
    case Kind::sync_directory:
      return disk_.sync_directory(call.path);
    case Kind::open:
    case Kind::read:
    case Kind::list:
      break;
  }
  return Errc::not_supported;
}

/// The member's user must be able to pass through the parents that root creates.
Result<void> Files::make_directory(const std::filesystem::path& path) {
  using std::filesystem::perms;
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) return {};
  std::vector<std::filesystem::path> parents;
  for (auto each = (path / "").parent_path().parent_path();
       each.has_relative_path() && !std::filesystem::exists(each, ignored);
       each = each.parent_path())
    parents.push_back(each);
  if (auto made = disk_.create_directories(path); !made) return made;
  for (const std::filesystem::path& each : parents)
    std::filesystem::permissions(
        each, perms::owner_all | perms::group_exec | perms::others_exec, ignored);
  give_to_member(path);
  return {};
}

Result<void> Files::create(const std::string& path) {
  if (std::error_code unknown; std::filesystem::is_symlink(path, unknown))
    return Error(Errc::io_error, path + " is a symbolic link: remove it");
  auto opened = disk_.open_writable(path, storage::Disk::Open::truncate);
  if (!opened) return opened.error();
  writable_ = *std::move(opened);
  give_to_member(unfinished_ = path);
  return {};
}

/// The member locks the same name again for each group's file.
Result<void> Files::lock(const std::string& path) {
  if (std::error_code unknown; std::filesystem::is_symlink(path, unknown))
    return Error(Errc::io_error, path + " is a symbolic link: remove it");
  locks_.erase(path);
  auto locked = disk_.lock(path);
  if (!locked) return locked.error();
  locks_[path] = *std::move(locked);
  give_to_member(path);
  return {};
}

/// The member's user must be able to start from a backup that root has taken.
void Files::give_to_member(const std::string& path) const {
  if (::geteuid() != 0) return;
  [[maybe_unused]] const int ignored = ::lchown(path.c_str(), member_.user, member_.group);
}

}  // namespace raftkit::ctl
