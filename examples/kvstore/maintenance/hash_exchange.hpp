// The exchange of data hashes between members, over the peer connection.
#pragma once

#include <cstdint>
#include <map>
#include <utility>  // Boost 1.74 needs it before Asio

#include <boost/asio/io_context.hpp>

#include "maintenance/hash_kv.hpp"
#include "proto/kvstore.pb.h"

namespace kvstore {

/// Polls `member` until it has hashed its data up to `revision`, and calls `done` once, on `io`.
/// `replica` must outlive the last run of `io`. Errors: corrupt_data means that the member cannot
/// read its store. Other errors mean that it gave no answer, and their message says why.
void async_ask_hash(boost::asio::io_context& io,
                    Replica& replica,
                    raftkit::NodeId member,
                    std::int64_t revision,
                    HashKvDone done);

/// Answers the hash requests of other members. It remembers the last request of each member. Owner:
/// the thread that runs `io`.
class HashResponder {
 public:
  /// `io` and `context` must outlive this object, which must outlive the last run of `io`.
  HashResponder(boost::asio::io_context& io, const ServiceContext& context)
      : io_(io), context_(context) {}

  /// Returns the result so far. For a new question it starts hashing as soon as this member has
  /// applied all committed entries.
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
