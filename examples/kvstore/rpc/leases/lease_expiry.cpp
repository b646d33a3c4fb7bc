#include "rpc/leases/lease_expiry.hpp"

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
  const lease::Expired expired = lessor_->take_expired();
  for (const std::int64_t id : expired.ids)
    propose_end(id, expired.term);
  const auto next = lessor_->next_expiry();
  if (!next) {
    timer_.cancel();
    return;
  }
  timer_.expires_at(*next);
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
