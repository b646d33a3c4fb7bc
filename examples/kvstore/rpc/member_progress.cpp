#include "rpc/member_progress.hpp"

#include <cstddef>
#include <memory>
#include <utility>

#include "proto/kvstore.pb.h"
#include "rpc/propose.hpp"
#include "state_machine/result.hpp"

namespace kvstore {

namespace {

struct ProgressPoll {
  std::function<void(MemberProgress)> done;
  std::size_t missing;  // the replies that are still expected
  MemberProgress present = {};

  void count_reply() {
    if (--missing == 0) done(std::move(present));
  }
};

}  // namespace

void async_poll_progress(Replica& replica,
                         const std::vector<raftkit::NodeId>& members,
                         std::function<void(MemberProgress)> done) {
  MemberRequest request;
  request.mutable_progress();
  const raftkit::Bytes question = encode(request);
  const raftkit::NodeStatus self = replica.status();
  const auto state =
      std::make_shared<ProgressPoll>(ProgressPoll{std::move(done), members.size() + 1});
  for (const raftkit::NodeId member : members) {
    if (member == self.id) {
      if (is_of_use(self)) state->present[member] = self.applied;
      state->count_reply();
      continue;
    }
    replica.request(
        member, question, [state, member](raftkit::error_code code, const raftkit::Bytes& reply) {
          ProgressAnswer answer;
          if (!code && parse(reply.span(), answer) && !answer.cannot_write())
            state->present[member] = raftkit::Index{answer.applied()};
          state->count_reply();
        });
  }
  state->count_reply();  // the one that stands for this function
}

raftkit::Bytes answer_progress_poll(const Replica& replica) {
  ProgressAnswer answer;
  const raftkit::NodeStatus status = replica.status();
  answer.set_applied(status.applied.value);
  answer.set_cannot_write(!is_of_use(status));
  return encode(answer);
}

}  // namespace kvstore
