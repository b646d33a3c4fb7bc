#include "rpc/leases/lease_expiry.hpp"

#include <algorithm>

#include <boost/asio/post.hpp>

#include "rpc/propose.hpp"

namespace kvstore {

using raftkit::error_code;

void LeaseExpiry::on_status(const raftkit::NodeStatus& status) {
  status.role == raftkit::Role::leader ? lessor_->lead(status.term) : lessor_->follow();
  check();
}

void LeaseExpiry::check() {
  if (is_stopped_) return;
  constexpr std::chrono::milliseconds shortest_pause{500};
  const auto now = std::chrono::steady_clock::now();
  if (timer_state_ == Timer::after_pause && now < timer_.expiry()) return;
  // Two such waits never follow each other, so leases also expire on a member that is always late.
  if (minds_pauses_ && timer_state_ == Timer::set && now > timer_.expiry() + shortest_pause)
    return check_at(now + context_.election_timeout, Timer::after_pause);
  const lease::Expired expired = lessor_->take_expired();
  for (const std::int64_t id : expired.ids)
    propose_end(id, expired.term);
  const auto next = lessor_->next_expiry();
  if (!next) {
    timer_state_ = Timer::off;
    timer_.cancel();
    return;
  }
  check_at(minds_pauses_ ? std::min(*next, now + shortest_pause) : *next, Timer::set);
}

void LeaseExpiry::check_at(std::chrono::steady_clock::time_point time, Timer state) {
  timer_state_ = state;
  timer_.expires_at(time);
  timer_.async_wait([this](boost::system::error_code cancelled) {
    if (!cancelled) check();
  });
}

void LeaseExpiry::propose_end(std::int64_t id, raftkit::Term term) {
  Command command;
  command.mutable_lease_revoke()->set_id(id);
  command.mutable_lease_revoke()->set_expired_in_term(term.value);
  submit(context_,
         auth::Caller::server(),
         command,
         [this, id](error_code code, const raftkit::ProposeResult&) {
           if (!code) return;
           lessor_->expiry_failed(id);
           boost::asio::post(timer_.get_executor(), [this] { check(); });
         });
}

void LeaseExpiry::stop() {
  is_stopped_ = true;
  timer_.cancel();
}

}  // namespace kvstore
