#include "rpc/required_leader.hpp"

#include <utility>

#include "rpc/unary_call.hpp"

namespace kvstore {

namespace {

constexpr int kElectionsWithoutLeader = 3;

}  // namespace

void RequiredLeader::guard(Methods& methods) {
  methods.for_each([this](const std::string& /*path*/, Method& method) {
    if (method.open) {
      method.open = [this, open = method.open](Call& call) -> std::unique_ptr<StreamHandler> {
        if (auto refused = refusal(call, context_)) {
          call.finish(*std::move(refused));
          return nullptr;
        }
        track(call);
        return open(call);
      };
    } else if (method.waits) {
      method.answer = [this, serve = method.answer](std::shared_ptr<Call> call,
                                                    std::string_view message) {
        track(*call);
        serve(std::move(call), message);
      };
    }
  });
}

void RequiredLeader::track(Call& call) {
  if (requires_leader(call)) calls_.push_back(call.weak_from_this());
}

void RequiredLeader::tick(Clock::time_point now) {
  std::erase_if(calls_, [](const std::weak_ptr<Call>& call) { return call.expired(); });
  if (!context_.leader_absence->has_lasted(kElectionsWithoutLeader * context_.election_timeout,
                                           now))
    return;
  for (const auto& each : std::exchange(calls_, {})) {
    if (const auto call = each.lock()) call->finish(to_status(raftkit::Errc::no_leader));
  }
}

}  // namespace kvstore
