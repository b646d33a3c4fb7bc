#include "client/remote.hpp"

#include <algorithm>

#include "base/envelope.hpp"

namespace raftkit::client {

using std::chrono::milliseconds;
using Time = std::chrono::steady_clock::time_point;

namespace {

/// The time for the way to the host and back.
constexpr milliseconds kTravelTime{2'000};
/// A watch notices a silent host only when this time is over.
constexpr milliseconds kLongestPoll{10'000};

Call call_of(Call::Kind kind, GroupId group, const Bytes& envelope) {
  Call call{kind, group};
  for (base::Items items(envelope.view()); const auto item = items.next();) {
    call.requests.push_back({item->number, std::string(item->body), item->version});
    if (kind != Call::Kind::command) call.reader_version = item->reader_version;
  }
  return call;
}

/// Returns what the session's state machine would have answered a host.
Result<Bytes> session_answer_of(const Answer& answer) {
  if (answer.error == Errc::session_expired)
    return sessions::encode_answer({SessionStatus::expired, {}, {}});
  if (answer.error != Errc{}) {
    const bool is_named = !answer.may_retry || runtime::Repetition::may_pass(answer.error);
    return Error(is_named ? answer.error : Errc::no_leader, answer.message);
  }
  if (answer.session != 0)
    return sessions::encode_answer({SessionStatus::opened, Index{answer.session}, {}});
  if (answer.results.empty()) return Error(Errc::commit_unknown, "the host's answer has no result");
  base::ProtoWriter result;
  for (const std::string& each : answer.results)
    base::add_answer(result, each);
  return sessions::encode_answer(
      {SessionStatus::applied, answer.index, Bytes::copy_of(result.bytes())});
}

}  // namespace

class Remote::Route final : public runtime::SessionRoute {
 public:
  Route(Remote& remote, GroupId group) : remote_(remote), group_(group) {}

  void propose(const boost::asio::any_io_executor& strand,
               const SessionRequest& request,
               const Terms& terms,
               OnOutcome on_outcome) override {
    if (remote_.is_closed_ || (terms.call != nullptr && !terms.call->begin()))
      return Done(std::move(on_outcome), strand)(Errc::stopped, {});
    Call call{Call::Kind::open, group_};
    if (const auto* command = std::get_if<SessionCommand>(&request)) {
      call = call_of(Call::Kind::command, group_, command->command);
      call.session = command->session.value;
      call.sequence = command->sequence;
      call.first_unanswered = command->first_unanswered;
    }
    call.timeout_ms = remote_.timeout_after(remote_.retry_for_ - terms.patience);
    std::vector<std::pair<Call, OnAnswer>> alone;
    alone.emplace_back(
        std::move(call),
        [done = std::make_shared<OnOutcome>(std::move(on_outcome))](const Answer& answer) {
          const auto given = session_answer_of(answer);
          (*done)(given ? error_code() : given.error().code(),
                  {answer.index, given ? *given : Bytes::copy_of(given.error().detail())});
        });
    remote_.send(group_, std::move(alone));
  }
  [[nodiscard]] Time now() const override { return remote_.network_.now(); }
  void after(const boost::asio::any_io_executor& /*strand*/,
             milliseconds pause,
             std::function<void()> then) override {
    remote_.network_.after(pause, std::move(then));
  }

 private:
  Remote& remote_;
  GroupId group_;
};

struct Remote::Read {
  void begin_anew(Time now, milliseconds retry_for) {
    began = now;
    repetition.emplace(
        std::min(now + retry_for, end), done.call(), runtime::Repetition::kShortestPause);
  }

  Call call;
  Seen done;
  Time end = Time::max();
  Time began = {};  // or when a host has last seen no change
  std::optional<runtime::Repetition> repetition = {};
};

Remote::PerGroup& Remote::state_of(GroupId group) {
  PerGroup& state = groups_[group];
  if (state.session != nullptr) return state;
  const auto executor = network_.executor();
  const auto link = std::make_shared<runtime::SessionLink>(
      runtime::SessionLink{executor, executor, std::make_shared<Route>(*this, group)});
  state.session = std::make_shared<runtime::SessionCommands>(
      link, SessionClientOptions{kClientSession, retry_for_, SIZE_MAX}, SessionId{0});
  return state;
}

/// A call that is only slow gets more time with each attempt.
std::uint32_t Remote::timeout_after(std::chrono::steady_clock::duration waited) const {
  const milliseconds so_far = std::chrono::floor<milliseconds>(waited);
  const milliseconds left = std::max(retry_for_ - so_far, kUsualTimeout);
  return static_cast<std::uint32_t>(
      std::clamp(so_far, kUsualTimeout, std::min(left, kLongestCall)).count());
}

void Remote::propose(GroupId group, Bytes envelope, runtime::SessionRoute::Done done) {
  state_of(group).session->propose(
      std::move(envelope), std::nullopt, std::move(done), runtime::Bundling::allowed);
}

void Remote::close() {
  is_closed_ = true;
  directory_.close();
}

// --- queries and watches

void Remote::query(GroupId group, const Bytes& envelope, Seen done) {
  const auto read =
      std::make_shared<Read>(call_of(Call::Kind::query, group, envelope), std::move(done));
  read->begin_anew(network_.now(), retry_for_);
  attempt(read);
}

void Remote::watch(
    GroupId group, const Bytes& envelope, Bytes known, std::optional<Time> end, Seen done) {
  const auto read = std::make_shared<Read>(
      call_of(Call::Kind::watch, group, envelope), std::move(done), end.value_or(Time::max()));
  read->call.known = std::move(known);
  read->begin_anew(network_.now(), retry_for_);
  attempt(read);
}

void Remote::attempt(const ReadPtr& read) {
  if (const auto call = read->done.call(); is_closed_ || (call != nullptr && call->has_ended()))
    return read->done(Errc::stopped);
  const GroupId group = *read->call.group;
  std::pair<Call, OnAnswer> next(read->call,
                                 [this, read](const Answer& answer) { settle(read, answer); });
  if (read->call.kind == Call::Kind::watch) {
    const auto left = std::chrono::ceil<milliseconds>(
        std::min(read->end, network_.now() + kLongestPoll) - network_.now());
    next.first.timeout_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 1));
    return send(group, {std::move(next)});
  }
  next.first.timeout_ms = timeout_after(network_.now() - read->began);
  auto& queries = state_of(group).queries;
  queries.push_back(std::move(next));
  if (queries.size() == 1) network_.after({}, [this, group] { send_queries(group); });
}

void Remote::settle(const ReadPtr& read, const Answer& answer) {
  if (answer.error == Errc{} && answer.results.size() == 1) {
    std::size_t& expected = state_of(*read->call.group).answer_bytes;
    expected = std::max(answer.results.front().size(), expected - expected / 16);
    return read->done(Bytes::copy_of(answer.results.front()));
  }
  const bool is_watch = read->call.kind == Call::Kind::watch;
  if (is_watch && answer.error == Errc::timed_out) {
    if (network_.now() >= read->end) return read->done(Errc::timed_out);
    read->begin_anew(network_.now(), retry_for_);
    return attempt(read);
  }
  const Errc silence = is_watch ? Errc::no_leader : Errc::timed_out;
  const Error error(
      answer.error == Errc::commit_unknown || answer.error == Errc{} ? silence : answer.error,
      answer.message);
  if (!answer.may_retry) return read->done(error);
  read->repetition->after_pause(
      state_of(*read->call.group).session->link(),
      [this, read, error](bool again) { again ? attempt(read) : read->done(error); });
}

void Remote::send_queries(GroupId group) {
  constexpr std::size_t enough_bytes = std::size_t{256} << 10;
  PerGroup& state = state_of(group);
  std::vector<std::pair<Call, OnAnswer>> batch;
  std::size_t bytes = 0;
  for (auto& query : std::exchange(state.queries, {})) {
    const std::size_t own = std::max(query.first.requests.front().body.size(), state.answer_bytes);
    if (!batch.empty() && (batch.size() == kMostCalls || bytes + own > enough_bytes))
      send(group, std::exchange(batch, {}));
    bytes = (batch.empty() ? 0 : bytes) + own;
    batch.push_back(std::move(query));
  }
  send(group, std::move(batch));
}

// --- one request

void Remote::send(GroupId group, std::vector<std::pair<Call, OnAnswer>> calls) {
  Calls request;
  std::vector<OnAnswer> callers;
  milliseconds timeout{0};
  for (auto& [call, caller] : calls) {
    timeout = std::max(timeout, milliseconds(call.timeout_ms));
    request.calls.push_back(std::move(call));
    callers.push_back(std::move(caller));
  }
  const auto lane = request.calls.front().kind == Call::Kind::watch ? Network::Lane::watches
                                                                    : Network::Lane::calls;
  const std::vector<NodeId> hosts = directory_.candidates();
  const NodeId host =
      state_of(group).chooser.choose({.self = {}, .voters = hosts, .reachable = hosts});
  directory_.send(
      host,
      std::move(request),
      timeout + kTravelTime,
      lane,
      [this, group, host, lane, callers = std::move(callers)](const Result<Answers>& answers) {
        Answer failure;
        if (!answers) {
          const auto code = static_cast<Errc>(answers.error().code().value());
          failure = {code == Errc::peer_unreachable ? Errc::no_leader : code,
                     answers.error().message(),
                     code != Errc::command_too_large && code != Errc::cluster_mismatch};
        }
        const Answer& first = answers ? answers->answers.front() : failure;
        const bool is_unchanged = lane == Network::Lane::watches && first.error == Errc::timed_out;
        state_of(group).chooser.learn(host,
                                      {.error = first.error,
                                       .leader = directory_.find(first.leader),
                                       .is_final = !first.may_retry || is_unchanged});
        for (std::size_t each = 0; each < callers.size(); ++each)
          callers[each](answers ? answers->answers[each] : failure);
      });
}

}  // namespace raftkit::client
