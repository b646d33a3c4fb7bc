#include "rpc/required_leader.hpp"

#include <utility>

#include "rpc/unary_call.hpp"

namespace kvstore {

namespace {

constexpr int kElectionsWithoutLeader = 3;
constexpr int kElectionsWithoutDisk = 10;

}  // namespace

void RequiredLeader::guard(Methods& methods) {
  methods.for_each([this](const std::string& /*path*/, Method& method) {
    if (method.open) {
      method.open = [this, open = method.open](Call& call) -> std::unique_ptr<StreamHandler> {
        // etcd's clients take the refusal as final, so a split vote must not cause it.
        if (requires_leader(call) && !context_.replica.status().leader &&
            is_cut_off(Clock::now())) {
          call.finish(to_status(raftkit::Errc::no_leader));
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

bool RequiredLeader::is_cut_off(Clock::time_point now) const {
  return context_.leader_absence->has_lasted(kElectionsWithoutLeader * context_.election_timeout,
                                             now);
}

void RequiredLeader::tick(Clock::time_point now) {
  std::erase_if(calls_, [](const std::weak_ptr<Call>& call) { return call.expired(); });
  if (can_write(context_.replica.status())) last_able_ = now;
  const bool is_left_behind = now - last_able_ >= kElectionsWithoutDisk * context_.election_timeout;
  if (!is_cut_off(now) && !is_left_behind) return;
  last_able_ = now;  // clients that come back here are told again after the same time
  for (const auto& each : std::exchange(calls_, {})) {
    if (const auto call = each.lock()) call->finish(to_status(raftkit::Errc::no_leader));
  }
}

}  // namespace kvstore
