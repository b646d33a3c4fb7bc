#include "maintenance/hash_exchange.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "rpc/propose.hpp"

namespace kvstore {

using etcdserverpb::HashKVResponse;
using raftkit::Errc;
using raftkit::Error;
using raftkit::error_code;
using raftkit::Result;

namespace {

/// One hash request, repeated until it is answered. Its pending callbacks keep it alive.
class HashPoll : public std::enable_shared_from_this<HashPoll> {
 public:
  HashPoll(boost::asio::io_context& io, Replica& replica, raftkit::NodeId member, HashKvDone done)
      : replica_(replica), member_(member), done_(std::move(done)), timer_(io) {}

  void start(std::int64_t revision) {
    request_.mutable_hash()->set_revision(revision);
    request_.mutable_hash()->set_ticket(
        static_cast<std::uint64_t>(began_.time_since_epoch().count()));
    ask();
  }

 private:
  static constexpr std::chrono::milliseconds kLongestPause{1000};
  static constexpr std::chrono::minutes kLongestHash{30};
  static constexpr int kMaxFailuresInARow = 3;

  void ask() {
    replica_.request(member_,
                     encode(request_),
                     [self = shared_from_this()](error_code code, const raftkit::Bytes& reply) {
                       self->on_reply(code, reply);
                     });
  }

  void on_reply(error_code code, const raftkit::Bytes& reply) {
    HashAnswer answer;
    if (!code && !parse(reply.span(), answer)) code = Errc::malformed;
    failures_ = code ? failures_ + 1 : 0;
    if (failures_ == kMaxFailuresInARow) return done_(Error(Errc::unavailable, code.message()));
    if (answer.has_hash()) return done_(answer.hash());
    if (answer.has_unreadable()) return done_(Error(Errc::corrupt_data, answer.unreadable()));
    if (answer.has_unavailable()) return done_(Error(Errc::unavailable, answer.unavailable()));
    if (std::chrono::steady_clock::now() - began_ > kLongestHash)
      return done_(
          Error(Errc::timed_out, "the member did not finish hashing its data within 30 minutes"));
    timer_.expires_after(std::exchange(pause_, std::min(2 * pause_, kLongestPause)));
    timer_.async_wait([self = shared_from_this()](error_code) { self->ask(); });
  }

  Replica& replica_;
  const raftkit::NodeId member_;
  const HashKvDone done_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  MemberRequest request_;
  boost::asio::steady_timer timer_;
  std::chrono::milliseconds pause_{10};
  int failures_ = 0;
};

HashAnswer to_hash_answer(const Result<HashKVResponse>& hash) {
  HashAnswer answer;
  if (hash) {
    *answer.mutable_hash() = *hash;
  } else if (is_damage(hash.error())) {
    answer.set_unreadable(hash.error().message());
  } else {
    answer.set_unavailable(hash.error().message());
  }
  return answer;
}

}  // namespace

void async_ask_hash(boost::asio::io_context& io,
                    Replica& replica,
                    raftkit::NodeId member,
                    std::int64_t revision,
                    HashKvDone done) {
  std::make_shared<HashPoll>(io, replica, member, std::move(done))->start(revision);
}

HashAnswer HashResponder::answer(raftkit::NodeId from, const HashQuestion& question) {
  const auto known = jobs_.find(from);
  if (known != jobs_.end() && known->second.ticket == question.ticket())
    return known->second.answer;
  jobs_[from] = {question.ticket(), {}};
  // The hasher's thread may call this after the responder has gone; `io` then runs no more.
  const auto done =
      [this, &io = io_, from, ticket = question.ticket()](const Result<HashKVResponse>& hash) {
        boost::asio::post(io, [this, from, ticket, answer = to_hash_answer(hash)] {
          if (Job& job = jobs_[from]; job.ticket == ticket) job.answer = answer;
        });
      };
  context_.replica.read_index(
      [&context = context_, revision = question.revision(), done](error_code failed) {
        if (failed) return done(Error(failed));
        async_hash_kv(context, revision, mvcc::Hasher::Pace::full, done);
      });
  return {};
}

}  // namespace kvstore
