// Lease renewals and TTL queries. Only the leader can answer them, so the other members forward
// their clients' questions to it in batches.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>

#include "raftkit/bytes.hpp"
#include "raftkit/result.hpp"

#include "lease/lessor.hpp"
#include "lease/renewal.hpp"
#include "proto/kvstore.pb.h"
#include "rpc/leases/late_answers.hpp"
#include "rpc/replica.hpp"

namespace kvstore {

/// Owner: the only thread that runs `io`. The replica must complete its calls on that thread.
class LeaseKeeper {
 public:
  /// Called once, on the owner's thread, possibly before ask() returns.
  using Done = std::function<void(const raftkit::Result<LeaseAnswer>&)>;
  using Reply = std::function<void(raftkit::Result<raftkit::Bytes>)>;

  struct Options {
    std::chrono::milliseconds timeout;           ///< How long a question waits for a leader.
    std::chrono::milliseconds election_timeout;  ///< How long a member waits for a peer's reply.
    lease::RemoveCheckpoint remove_checkpoint;
  };

  /// `io` and `replica` must outlive this object, which must outlive the last run of `io`.
  LeaseKeeper(boost::asio::io_context& io,
              Replica& replica,
              std::shared_ptr<lease::Lessor> lessor,
              Options options);

  /// Asks the leader, and retries with its successors until one answers or Options::timeout has
  /// passed. The caller bounds the number of waiting questions. Errors: no_leader, timed_out,
  /// overloaded, stopped.
  void ask(const LeaseQuestion& question, Done done);
  /// Like ask(), but waits up to longest_wait() for other questions to share the messages and the
  /// read round.
  void ask_with_others(const LeaseQuestion& question, Done done);
  /// Returns a hundredth of `ttl`, but at most 300 ms.
  [[nodiscard]] static std::chrono::milliseconds longest_wait(std::chrono::seconds ttl);
  /// Answers the questions that another member has forwarded to this one.
  void answer(const LeaseQuestions& questions, const Reply& reply);

  [[nodiscard]] const lease::Lessor& lessor() const { return *lessor_; }

 private:
  struct Inquiry {
    LeaseQuestion question;
    Done done;
    std::chrono::steady_clock::time_point deadline;
  };
  struct Confirmation {
    raftkit::Term term;
    std::function<void(raftkit::error_code)> done;
  };

  struct BatchReply;

  void enqueue(const LeaseQuestion& question, Done done);
  void ask_gathered();
  void send_soon();
  void send();
  void forward_batch(raftkit::NodeId leader);
  /// Passes the answer to the client, or retries the question after a pause.
  void finish(Inquiry inquiry, const raftkit::Result<LeaseAnswer>& answer);
  /// Errors: not_leader, and those of a read round.
  void answer_as_leader(const LeaseQuestion& question, Done done);
  /// Returns the pending answer if the question is a retry, and starts a new one otherwise.
  std::shared_ptr<PendingAnswer> work_on(const LeaseQuestion& question);
  void reply_in_part(BatchReply& batch);
  void confirm(raftkit::Term term, std::function<void(raftkit::error_code)> done);

  boost::asio::io_context& io_;
  Replica& replica_;
  const std::shared_ptr<lease::Lessor> lessor_;
  const Options options_;

  std::uint64_t last_ticket_;
  std::deque<Inquiry> unsent_;
  std::size_t requests_in_flight_ = 0;
  bool is_send_posted_ = false;
  boost::asio::steady_timer gathering_{io_};
  std::vector<std::pair<LeaseQuestion, Done>> gathered_;  // until gathering_ expires
  std::vector<Inquiry> paused_;                           // until pause_ expires
  boost::asio::steady_timer pause_;
  std::vector<Confirmation> unconfirmed_;  // until their read round begins
  LateAnswers late_;
};

}  // namespace kvstore
