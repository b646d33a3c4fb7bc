// Counts words in RocksDB. A command is a word, and its answer is the word's new count.
#pragma once

#include <string>
#include <string_view>

#include "raftkit/rocksdb.hpp"

class WordCounts final : public raftkit::RocksDbStateMachine {
 public:
  using RocksDbStateMachine::RocksDbStateMachine;

  /// Threads: any.
  [[nodiscard]] std::string count(std::string_view word) const {
    std::string stored;
    return check(database()->db->Get({}, word, &stored)) ? stored : "0";
  }

 private:
  [[nodiscard]] raftkit::Result<raftkit::Bytes> answer_query(
      const raftkit::Bytes& word) const override {
    return raftkit::Bytes::copy_of(count(word.view()));
  }

  raftkit::Bytes apply_command(const raftkit::Command& command,
                               const Database& /*database*/,
                               Batch& batch) override {
    const std::string next = std::to_string(std::stoull(count(command.payload.view())) + 1);
    check(batch.Put(command.payload.view(), next));
    return raftkit::Bytes::copy_of(next);
  }
};
