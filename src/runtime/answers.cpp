#include "runtime/answers.hpp"

#include <atomic>
#include <mutex>
#include <utility>

#include "base/no_throw.hpp"

namespace raftkit::runtime {

/// The embedder may reply on any thread, also when the node and its executor are gone: then the
/// reply goes nowhere. Thread-safe.
class Answers::WayBack : public std::enable_shared_from_this<WayBack> {
 public:
  WayBack(boost::asio::any_io_executor strand, OnReply on_reply)
      : strand_(std::move(strand)), on_reply_(std::move(on_reply)) {}

  [[nodiscard]] bool is_open() const {
    const std::lock_guard lock(mutex_);
    return on_reply_ != nullptr;
  }

  void reply(NodeId from, std::uint64_t id, Result<Bytes> reply) {
    const std::lock_guard lock(mutex_);
    if (!on_reply_) return;
    boost::asio::post(strand_,
                      [self = shared_from_this(), from, id, reply = std::move(reply)]() mutable {
                        // Only the strand closes, so what was open stays so during the call.
                        if (self->is_open()) self->on_reply_(from, id, std::move(reply));
                      });
  }

  void close() {
    const std::lock_guard lock(mutex_);
    on_reply_ = nullptr;
    strand_ = {};
  }

  std::atomic<std::size_t> waiting_bytes = 0;  ///< of the requests that the handler has yet to get

 private:
  mutable std::mutex mutex_;  // guards what follows; held while a reply is posted
  boost::asio::any_io_executor strand_;
  OnReply on_reply_;
};

Answers::Answers(boost::asio::any_io_executor strand,
                 const boost::asio::any_io_executor& executor,
                 RequestAnswer answer,
                 OnReply on_reply)
    : turns_(boost::asio::make_strand(executor)),
      answer_(answer ? std::make_shared<const RequestAnswer>(std::move(answer)) : nullptr),
      way_back_(std::make_shared<WayBack>(std::move(strand), std::move(on_reply))) {}

Result<void> Answers::ask(NodeId from, std::uint64_t id, Bytes request) {
  if (answer_ == nullptr) return Errc::not_supported;
  constexpr std::size_t most_waiting_bytes = std::size_t{256} << 20;
  constexpr std::size_t overhead_bytes = 256;
  if (way_back_->waiting_bytes >= most_waiting_bytes) return Errc::overloaded;
  way_back_->waiting_bytes += request.size() + overhead_bytes;
  boost::asio::post(
      turns_, [answer = answer_, back = way_back_, from, id, request = std::move(request)] {
        back->waiting_bytes -= request.size() + overhead_bytes;
        if (!back->is_open()) return;
        const auto called = base::no_throw(Errc::state_machine_failed, [&]() -> Result<void> {
          (*answer)(from, request, [back, from, id](Result<Bytes> reply) {
            back->reply(from, id, std::move(reply));
          });
          return {};
        });
        if (!called) back->reply(from, id, called.error());
      });
  return {};
}

void Answers::close() {
  way_back_->close();
  answer_ = nullptr;
}

void Answers::when_drained(std::function<void()> done) {
  boost::asio::post(turns_, std::move(done));
}

}  // namespace raftkit::runtime
