#include "rpc/auth/guarded_stream.hpp"

#include <chrono>
#include <utility>

#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include "rpc/access.hpp"
#include "rpc/auth/identify.hpp"

namespace kvstore {

namespace {

/// Above this, the client's next messages wait in its flow-control window.
constexpr std::size_t kMaxUnconfirmedBytes = std::size_t{256} << 10;
constexpr std::chrono::milliseconds kRoundRetryDelay{100};

}  // namespace

auth::Verdict judge_rule(const ServiceContext& context, const Call& call, Rule rule) {
  switch (rule) {
    case Rule::anyone:
    case Rule::by_request:
      return auth::Verdict::allowed;
    case Rule::user:
      return judge_locally(context, call, needs_user);
    case Rule::root:
      break;
  }
  return judge_locally(context, call, needs_root);
}

class GuardedStream::Handler final : public StreamHandler {
 public:
  explicit Handler(std::shared_ptr<GuardedStream> stream) : stream_(std::move(stream)) {}
  Handler(const Handler&) = delete;
  Handler& operator=(const Handler&) = delete;
  Handler(Handler&&) = delete;
  Handler& operator=(Handler&&) = delete;
  ~Handler() override { stream_->handler_.reset(); }  // The inner one must not outlive the call.

  void receive(std::string_view message) override { stream_->receive(message); }
  void receive_end() override { stream_->receive_end(); }
  void on_writable() override { stream_->handler_->on_writable(); }
  [[nodiscard]] bool can_receive() const override {
    return stream_->waiting_bytes_ < kMaxUnconfirmedBytes && stream_->handler_->can_receive();
  }

 private:
  const std::shared_ptr<GuardedStream> stream_;
};

GuardedStream::GuardedStream(const ServiceContext& context,
                             Call& call,
                             Rule rule,
                             std::shared_ptr<RequestMemory> memory)
    : context_(context),
      call_(call),
      rule_(rule),
      is_in_process_(call.has_caller()),
      held_(MemoryAccount::open(std::move(memory))) {
  if (is_in_process_) return;
  Identification found = identify(context_, call_);
  is_tentative_ = found.is_tentative;
  call_.set_caller(std::move(found.caller));
}

std::unique_ptr<StreamHandler> GuardedStream::open(std::shared_ptr<GuardedStream> stream,
                                                   const Method& method) {
  stream->outlasts_outages_ = method.outlasts_outages;
  stream->has_own_round_ = method.has_own_round;
  stream->prefers_quorum_ = method.prefers_quorum;
  stream->handler_ = method.open(stream->call_);
  if (stream->handler_ == nullptr) return nullptr;
  return std::make_unique<Handler>(std::move(stream));
}

void GuardedStream::on_policy_change() {
  if (handler_ != nullptr && !is_tentative_) handler_->on_policy_change();
}

bool GuardedStream::needs_round() const {
  if (is_tentative_) return true;
  if (is_in_process_ || has_own_round_) return false;
  // The client would only wait for the round to time out.
  if (prefers_quorum_ &&
      context_.leader_absence->has_lasted(context_.election_timeout, LeaderAbsence::Clock::now()))
    return false;
  if (!context_.state_machine.policy()->is_enabled()) return prefers_quorum_;
  // Without an identity that a later entry could make valid, the verdict needs no round.
  return call_.caller().kind != auth::Caller::Kind::bad_token;
}

void GuardedStream::receive(std::string_view message) {
  if (is_refused_) return;
  if (waiting_.empty() && !needs_round()) return deliver(message);
  held_.account().is_known = judge_locally(context_, call_, needs_user) == auth::Verdict::allowed;
  if (!held_.resize(waiting_bytes_ + message.size())) return refuse(held_.refuse());
  waiting_.emplace_back(message);
  waiting_bytes_ += sizeof(std::string) + message.size();
  if (waiting_.size() == 1) start_round();
}

void GuardedStream::receive_end() {
  has_ended_ = true;
  if (waiting_.empty() && !is_refused_) handler_->receive_end();
}

void GuardedStream::start_round() {
  const auto done = [weak = weak_from_this(),
                     executor = call_.executor(),
                     messages = waiting_.size()](raftkit::error_code failed) {
    boost::asio::post(executor, [weak, messages, failed] {
      if (const auto self = weak.lock()) self->on_round(failed, messages);
    });
  };
  prefers_quorum_ ? context_.replica.read_index(done) : async_confirm_policy(context_, done);
}

void GuardedStream::repeat_round() {
  const auto timer =
      std::make_shared<boost::asio::steady_timer>(call_.executor(), kRoundRetryDelay);
  timer->async_wait([weak = weak_from_this(), timer](boost::system::error_code) {
    if (const auto self = weak.lock(); self != nullptr && self->handler_ != nullptr)
      self->start_round();
  });
}

void GuardedStream::on_round(raftkit::error_code failed, std::size_t messages) {
  if (handler_ == nullptr) return;
  // Go clients give up all watchers of a stream that ends with "no leader".
  if (failed && outlasts_outages_ && failed != raftkit::Errc::stopped) return repeat_round();
  const bool may_go_on = prefers_quorum_ && !is_tentative_ && failed != raftkit::Errc::stopped;
  if (failed && !may_go_on) return refuse(to_status(raftkit::Error(failed)));
  if (failed) {
    const raftkit::NodeStatus status = context_.replica.status();
    if (status.leader && (status.leader != status.id || status.applied < status.commit)) {
      // etcdctl would repeat the call at this member for minutes after UNAVAILABLE.
      return refuse({StatusCode::failed_precondition,
                     "kvstore: this member has a leader but cannot catch up with it, so it may "
                     "lack acknowledged writes; ask another member"});
    }
    context_.log->log(raftkit::LogLevel::warn,
                      "quorum_unconfirmed",
                      "no quorum has confirmed that this member is up to date, so its response may "
                      "lack the cluster's latest writes",
                      {{"method", std::string(call_.path())}, {"error", failed.message()}});
  }
  if (std::exchange(is_tentative_, false)) call_.set_caller(identify(context_, call_).caller);
  for (; messages > 0; --messages) {
    const std::string message = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= sizeof(std::string) + message.size();
    deliver(message);
    if (handler_ == nullptr || is_refused_) return;
  }
  (void)held_.resize(waiting_bytes_);
  if (!waiting_.empty()) return start_round();
  if (has_ended_) handler_->receive_end();
}

void GuardedStream::deliver(std::string_view message) {
  const Status status = report(context_, call_, judge_rule(context_, call_, rule_));
  status.is_ok() ? handler_->receive(message) : refuse(status);
}

void GuardedStream::refuse(const Status& status) {
  is_refused_ = true;
  call_.finish(status);
}

}  // namespace kvstore
