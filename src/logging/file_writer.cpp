#include "logging/file_writer.hpp"

#include <chrono>
#include <unistd.h>
#include <utility>

namespace raftkit::logging {

FileWriter::FileWriter(std::function<void(std::string_view)> write)
    : write_(std::move(write)), process_(::getpid()) {
  using Worker = base::Worker<std::string>;
  auto worker =
      std::make_unique<Worker>("raftkit-log", [this](const auto& lines) { write_all(lines); });
  worker_.reset(worker.release(), [process = process_](Worker* ended) {
    if (::getpid() == process) std::default_delete<Worker>()(ended);
  });
}

bool FileWriter::add(std::string line) {
  constexpr std::size_t most_waiting_bytes = std::size_t{4} << 20;
  if (!worker_->started() || ::getpid() != process_) {
    write_(line);
    return true;
  }
  std::unique_lock lock(mutex_);
  if (waiting_bytes_ >= most_waiting_bytes) return false;
  const bool is_behind = waiting_bytes_ > 0;
  waiting_bytes_ += line.size();
  worker_->add(std::move(line));
  if (is_behind) return true;
  patience_.spend([&](std::chrono::milliseconds limit) {
    return written_.wait_for(lock, limit, [this] { return waiting_bytes_ == 0; });
  });
  return true;
}

void FileWriter::write_all(const std::vector<std::string>& lines) {
  std::string text;
  for (const std::string& line : lines)
    text += line;
  write_(text);
  const std::lock_guard lock(mutex_);
  waiting_bytes_ -= text.size();
  written_.notify_one();
}

}  // namespace raftkit::logging
