#include "state_machine/space.hpp"

#include <algorithm>

namespace kvstore {

using etcdserverpb::AlarmRequest;
using etcdserverpb::AlarmResponse;
using etcdserverpb::RequestOp;

namespace {

constexpr std::size_t kSpaceOfKey = 256;

std::size_t space_of_all(const google::protobuf::RepeatedPtrField<RequestOp>& operations) {
  std::size_t space = 0;
  for (const RequestOp& operation : operations) {
    if (operation.has_request_put()) space += space_of(operation.request_put());
    if (operation.has_request_txn()) space += space_of(operation.request_txn());
  }
  return space;
}

}  // namespace

std::size_t space_of(const etcdserverpb::PutRequest& request) {
  return kSpaceOfKey + request.key().size() + request.value().size();
}

std::size_t space_of(const etcdserverpb::TxnRequest& request) {
  return std::max(space_of_all(request.success()), space_of_all(request.failure()));
}

bool takes_space(const Command& command) {
  return command.has_put() || command.has_lease_grant() ||
         (command.has_txn() && space_of(command.txn()) > 0);
}

bool is_out_of_space(const mvcc::View::Position& position, const Command& command) {
  const auto is_no_space = [](const mvcc::Alarm& alarm) {
    return alarm.kind == etcdserverpb::NOSPACE;
  };
  return std::any_of(position.alarms.begin(), position.alarms.end(), is_no_space) &&
         takes_space(command);
}

AlarmResponse change_alarms(mvcc::Alarms& alarms, const AlarmRequest& request) {
  const mvcc::Alarm alarm = {request.memberid(), request.alarm()};
  const bool is_raised = request.action() == AlarmRequest::ACTIVATE;
  if (is_raised) alarms.insert(alarm);
  AlarmResponse response;
  if (!is_raised && alarms.erase(alarm) == 0) return response;
  response.add_alarms()->set_memberid(request.memberid());
  response.mutable_alarms(0)->set_alarm(request.alarm());
  return response;
}

}  // namespace kvstore
