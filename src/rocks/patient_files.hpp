// An environment in which a command's read waits for a file descriptor.
#pragma once

#include <memory>
#include <rocksdb/env.h>

namespace raftkit::rocks {

/// RocksDB opens blob files at their first read, and with `max_open_files` table files too. A read
/// that failed then would interrupt the command, whose object may have changed already. `files`
/// must outlive the result.
[[nodiscard]] std::shared_ptr<rocksdb::Env> make_patient_files(rocksdb::Env& files);

/// Marks the calling thread as one that runs a command. Only such a thread waits.
class InCommand {
 public:
  InCommand();
  InCommand(const InCommand&) = delete;
  InCommand(InCommand&&) = delete;
  InCommand& operator=(const InCommand&) = delete;
  InCommand& operator=(InCommand&&) = delete;
  ~InCommand();
};

}  // namespace raftkit::rocks
