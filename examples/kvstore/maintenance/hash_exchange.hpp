// How members ask each other for the hash of their data, over the peer connection.
#pragma once

#include <cstdint>
#include <map>
#include <utility>  // Boost 1.74 needs it before Asio on g++ 12

#include <boost/asio/io_context.hpp>

#include "maintenance/hash_kv.hpp"
#include "proto/kvstore.pb.h"

namespace kvstore {

/// Asks `member` until it has hashed everything up to `revision`, and calls `done` once, on `io`.
/// `replica` must outlive the last run of `io`. Errors: corrupt_data: that member cannot read its
/// store · others: it gives no answer, and the message says why.
void async_ask_hash(boost::asio::io_context& io,
                    Replica& replica,
                    raftkit::NodeId member,
                    std::int64_t revision,
                    HashKvDone done);

/// The other side. It remembers the last question of each member. Owner: the thread that runs `io`.
class HashResponder {
 public:
  /// Both must outlive it, and it must outlive the last run of `io`.
  HashResponder(boost::asio::io_context& io, const ServiceContext& context)
      : io_(io), context_(context) {}

  /// What is known so far. For a new question it begins to hash, as soon as this member has applied
  /// all that is committed.
  [[nodiscard]] HashAnswer answer(raftkit::NodeId from, const HashQuestion& question);

 private:
  struct Job {
    std::uint64_t ticket = 0;
    HashAnswer answer;
  };

  boost::asio::io_context& io_;
  const ServiceContext& context_;
  std::map<raftkit::NodeId, Job> jobs_;
};

}  // namespace kvstore
