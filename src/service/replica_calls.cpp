// The calls of Replica that need no replica on a placed host: commands, queries and watches.
#include <string>
#include <utility>

#include "placement/placement.hpp"
#include "service/service_calls.hpp"

namespace raftkit {

namespace {

using detail::Answer;
using detail::Effect;
using serving::RunningService;
using serving::Stopwatch;

/// Adds to a code why this host knows nothing of its cluster.
Error explain_routed(const placement::Placement& cluster, GroupId group, error_code code) {
  std::string text = "group " + std::to_string(group.value) + ": " +
                     (code == Errc::not_found ? "the cluster has no such group" : code.message());
  if (const placement::Overview seen = cluster.overview();
      seen.leaders.empty() && !seen.waiting.empty())
    text += "; " + seen.waiting.front();
  return {code, text};
}

/// A completion handler that gives each error a message.
template <class T>
struct Explaining {
  void operator()(error_code failed, ProposeResult value) {
    if (!failed) return inner(Result<T>(std::move(value)));
    (*this)(Result<T>(Error(failed, std::string(value.result.view()))));
  }
  void operator()(Result<T> result) {
    if (result || !result.error().detail().empty()) return inner(std::move(result));
    const placement::Placement* cluster = inner.service->cluster();
    const error_code code = result.error().code();
    inner(Result<T>(cluster != nullptr ? explain_routed(*cluster, group, code)
                                       : control::explain(code, inner.held.node.get())));
  }

  GroupId group;
  serving::Answering<T> inner;
};

/// One call, from its beginning until it is handed to runtime::Calls.
template <class T>
class NewCall {
 public:
  NewCall(RunningService& service, GroupId group, Answer<T> answer, Stopwatch stopwatch)
      : handler_{group, {&service, {service.use(), nullptr}, std::move(answer), stopwatch}} {}

  /// Calls `start` with the call's `Completion`, unless the group cannot be reached from here.
  template <class Completion, class Start>
  void start(const CallLimits& limits, Effect effect, const Start& start) && {
    RunningService& service = *handler_.inner.service;
    serving::HeldNode& own = handler_.inner.held;
    const bool is_routed = own.use != nullptr && service.cluster() != nullptr;
    if (own.use != nullptr && !is_routed) own.node = service.find(handler_.group);
    if (!is_routed && own.node == nullptr)
      return handler_.inner(Result<T>(not_running(service, handler_.group)));
    const serving::HeldNode until_return = own;  // The call may end before `start` does.
    const auto& executor = service.engine().executor();
    // Without a placement, the explanation reads the status, which the replica's turn must update.
    start(is_routed
              ? Completion(with_limits(limits, detail::AtOnce<Explaining<T>>{std::move(handler_)}),
                           executor,
                           effect)
              : Completion(with_limits(limits, std::move(handler_)), executor, effect),
          until_return.node.get());
  }

 private:
  Explaining<T> handler_;
};

using Done = runtime::Calls::Done;

}  // namespace

void Replica::start_propose(Answer<ProposeResult> answer,
                            const CallLimits& limits,
                            Bytes command) const {
  NewCall(*service_, group_, std::move(answer), Stopwatch(HistogramMetric::propose_done))
      .start<Done>(limits, Effect::write, [&](Done done, Node* /*own*/) {
        service_->calls().propose(group_,
                                  std::move(command),
                                  service_->session_options(),
                                  std::move(done),
                                  service_->bundling());
      });
}

void Replica::start_forward(Answer<ProposeResult> answer,
                            const CallLimits& limits,
                            SessionRequest request) const {
  NewCall(*service_, group_, std::move(answer), Stopwatch(HistogramMetric::propose_done))
      .start<Done>(limits, Effect::write, [&](Done done, Node* /*own*/) {
        service_->calls().forward(
            group_, std::move(request), service_->session_options().retry_for, std::move(done));
      });
}

void Replica::start_query(Answer<Bytes> answer, const CallLimits& limits, Bytes question) const {
  NewCall(*service_, group_, std::move(answer), Stopwatch(HistogramMetric::query_done))
      .start<runtime::Calls::Answer>(limits, Effect::read, [&](auto done, Node* /*own*/) {
        service_->calls().query(
            group_, std::move(question), service_->session_options().retry_for, std::move(done));
      });
}

void Replica::start_watch(Answer<Bytes> answer,
                          const CallLimits& limits,
                          Bytes question,
                          Bytes known) const {
  runtime::WatchCall call{group_, std::move(question), std::move(known), {}};
  answer.give = [give = std::move(answer.give), group = group_, is_unchanged = call.is_unchanged](
                    Result<Bytes> result) mutable {
    if (result || result.error() != Errc::timed_out || *is_unchanged)
      return give(std::move(result));
    give(Error(Errc::no_leader,
               "group " + std::to_string(group.value) +
                   ": this host could not find out in time whether the answer has changed"));
  };
  NewCall(*service_, group_, std::move(answer), Stopwatch())
      .start<runtime::Calls::Answer>(limits, Effect::read, [&](auto done, Node* own) {
        call.done = std::move(done);
        own != nullptr
            ? runtime::Group::of(*own).watches().watch(std::move(call))
            : service_->cluster()->watch(std::move(call), service_->session_options().retry_for);
      });
}

}  // namespace raftkit
