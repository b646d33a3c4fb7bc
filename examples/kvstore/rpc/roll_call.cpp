#include "rpc/roll_call.hpp"

#include <cstddef>
#include <memory>
#include <utility>

#include "proto/kvstore.pb.h"
#include "rpc/propose.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

namespace {

struct Roll {
  std::function<void(Attendance)> done;
  std::size_t missing;  // who has not been heard of
  Attendance present = {};

  void heard() {
    if (--missing == 0) done(std::move(present));
  }
};

}  // namespace

void async_call_roll(Replica& replica,
                     const std::vector<raftkit::NodeId>& members,
                     std::function<void(Attendance)> done) {
  MemberRequest request;
  request.mutable_progress();
  const raftkit::Bytes question = encode(request);
  const raftkit::NodeStatus self = replica.status();
  const auto roll = std::make_shared<Roll>(Roll{std::move(done), members.size() + 1});
  for (const raftkit::NodeId member : members) {
    if (member == self.id) {
      if (can_write(self)) roll->present[member] = self.applied;
      roll->heard();
      continue;
    }
    replica.request(
        member, question, [roll, member](raftkit::error_code code, const raftkit::Bytes& reply) {
          ProgressAnswer answer;
          if (code == raftkit::Errc::not_supported) {
            roll->present[member] = std::nullopt;
          } else if (!code && parse(reply.span(), answer) && !answer.cannot_write()) {
            roll->present[member] = raftkit::Index{answer.applied()};
          }
          roll->heard();
        });
  }
  roll->heard();  // the one that stands for this function
}

raftkit::Bytes answer_roll_call(const Replica& replica) {
  ProgressAnswer answer;
  const raftkit::NodeStatus status = replica.status();
  answer.set_applied(status.applied.value);
  answer.set_cannot_write(!can_write(status));
  return encode(answer);
}

}  // namespace kvstore
