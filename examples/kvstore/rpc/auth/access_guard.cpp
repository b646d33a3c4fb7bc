#include "rpc/auth/access_guard.hpp"

#include <string>
#include <utility>

#include <boost/asio/dispatch.hpp>

#include "rpc/access.hpp"
#include "rpc/auth/identify.hpp"

namespace kvstore {

AccessGuard::AccessGuard(const ServiceContext& context) : context_(context) {}

void AccessGuard::guard(Methods& methods) {
  const std::shared_ptr<RequestMemory> memory = methods.request_memory();
  memory->knows = [this](const RequestMemory::Credentials& shown) {
    const auth::PolicyPtr policy = context_.state_machine.policy();
    return !policy->is_enabled() ||
           auth::Rights(*policy, identify(context_, shown).caller).identity() ==
               auth::Verdict::allowed;
  };
  methods.for_each([this, &memory](const std::string& path, Method& method) {
    if (method.open && method.rule != Rule::anyone) {
      method.open = [this, &path, memory, inner = method](Call& call) {
        call.set_path(path);
        auto stream = std::make_shared<GuardedStream>(context_, call, inner.rule, memory);
        streams_.push_back(stream);
        return GuardedStream::open(std::move(stream), inner);
      };
    } else if (method.answer) {
      method.answer = [this, &path, inner = method](std::shared_ptr<Call> call,
                                                    std::string_view message) {
        call->set_path(path);
        answer(inner, std::move(call), message);
      };
    }
  });
}

void AccessGuard::answer(const Method& method,
                         std::shared_ptr<Call> call,
                         std::string_view message) const {
  if (method.rule == Rule::anyone) return method.answer(std::move(call), message);
  bool is_tentative = false;
  if (!call->has_caller()) {
    Identification found = identify(context_, *call);
    is_tentative = found.is_tentative;
    call->set_caller(std::move(found.caller));
  }
  if (!is_tentative) {
    const auth::Verdict verdict = judge_rule(context_, *call, method.rule);
    if (verdict == auth::Verdict::allowed) return method.answer(std::move(call), message);
    if (verdict == auth::Verdict::bad_token) return call->finish(report(context_, *call, verdict));
  }
  // This member may lag behind the login, or behind a grant.
  const auto judge_again = [this, &method, call, is_tentative, request = std::string(message)] {
    if (is_tentative) call->set_caller(identify(context_, *call).caller);
    const Status status = report(context_, *call, judge_rule(context_, *call, method.rule));
    status.is_ok() ? method.answer(call, request) : call->finish(status);
  };
  async_confirm_policy(context_, [call, judge_again](raftkit::error_code failed) {
    boost::asio::dispatch(call->executor(), [call, judge_again, failed] {
      failed ? call->finish(to_status(raftkit::Error(failed))) : judge_again();
    });
  });
}

void AccessGuard::tick() {
  context_.refusals->report_suppressed(*context_.log);
  std::erase_if(streams_, [](const auto& stream) { return stream.expired(); });
  auth::PolicyPtr now = context_.state_machine.policy();
  if (now == policy_) return;
  log_change(*now);
  policy_ = std::move(now);
  // A copy, because a stream that ends may open another one.
  const auto streams = streams_;
  for (const auto& each : streams) {
    if (const auto stream = each.lock()) stream->on_policy_change();
  }
}

void AccessGuard::log_change(const auth::Policy& now) const {
  using raftkit::LogLevel;
  // Authentication may have been disabled and enabled again since the last tick.
  const bool was_disabled =
      policy_->is_enabled() && now.settings.disabled_at() != policy_->settings.disabled_at();
  if (was_disabled) {
    context_.log->log(LogLevel::warn,
                      "auth_disabled",
                      "authentication was disabled, which gives every client full access");
  }
  if (!now.is_enabled() || (policy_->is_enabled() && !was_disabled)) return;
  context_.log->log(LogLevel::info, "auth_enabled", "authentication is enabled");
  for (const std::string& warning : context_.auth_warnings)
    context_.log->log(LogLevel::warn, "auth_unprotected", warning);
}

}  // namespace kvstore
