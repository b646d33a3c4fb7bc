// Encodes the keys of a RangeResponse while they are read, so that it exists only once in memory.
#pragma once

#include <string>
#include <vector>

#include "raftkit/result.hpp"

#include "mvcc/values/value_files.hpp"
#include "proto/rpc.pb.h"
#include "state_machine/meter.hpp"

namespace kvstore {

/// Returns the bytes that `version` adds to a response, with its value.
[[nodiscard]] std::size_t encoded_size(const mvcc::KeyValueView& version);

/// Owner: one thread at a time.
class RangeEncoder {
 public:
  /// Both must outlive the encoder. `files` are those of the view that the keys come from.
  RangeEncoder(const mvcc::ValueFiles& files, Meter& meter) : files_(files), meter_(meter) {}

  /// Reads the value from its file if it is not loaded. Errors: io_error, corrupt_data.
  [[nodiscard]] raftkit::Result<void> add(const mvcc::KeyValueView& version);
  /// Returns pieces which together are what protobuf would make of `rest` with the added keys.
  [[nodiscard]] std::vector<std::string> finish(etcdserverpb::RangeResponse rest) &&;

 private:
  [[nodiscard]] std::string& piece_with_room(std::size_t bytes);

  const mvcc::ValueFiles& files_;
  Meter& meter_;
  std::vector<std::string> pieces_;
};

}  // namespace kvstore
