#include "rpc/unary_call.hpp"

#include <new>

#include <boost/asio/dispatch.hpp>

namespace kvstore {

namespace {

struct Encoded {
  platform::Reservation held;  // is released after the memory
  std::string bytes;
};

/// Returns the reminder for a response of `bytes`, which aborts a call whose client reads nothing.
std::function<void()> drop_if_unread(const std::shared_ptr<Call>& call, std::size_t bytes) {
  return [weak = std::weak_ptr(call), unread = std::make_shared<std::size_t>(bytes)] {
    const auto late = weak.lock();
    if (late == nullptr) return;
    const std::size_t before = std::exchange(*unread, late->waiting_bytes());
    if (*unread == before) late->abort();
  };
}

}  // namespace

bool requires_leader(const Call& call) {
  return call.metadata("hasleader") == "true";
}

std::optional<Status> refusal(const Call& call, const ServiceContext& context) {
  if (!requires_leader(call) || context.replica.status().leader ||
      !context.leader_absence->has_lasted(context.election_timeout, LeaderAbsence::Clock::now()))
    return {};
  return to_status(raftkit::Errc::no_leader);
}

void answer(const std::shared_ptr<Call>& call,
            const google::protobuf::MessageLite& response,
            Readers& readers) {
  const std::size_t size = response.ByteSizeLong();
  if (size <= Readers::kSmallBytes && call->executor().running_in_this_thread()) {
    call->send(response);
    return call->finish({});
  }
  try {
    const auto encoded = std::make_shared<Encoded>();
    encoded->bytes = response.SerializeAsString();
    if (size > Readers::kSmallBytes) {
      encoded->held = readers.whole_memory().take(size);
      encoded->held->on_contention(drop_if_unread(call, size));
    }
    boost::asio::dispatch(call->executor(), [call, encoded] {
      call->send(encoded->bytes, encoded);
      call->finish({});
    });
  } catch (const std::bad_alloc&) {
    answer(call, to_status(RequestError::response_too_large));
  }
}

void answer(const std::shared_ptr<Call>& call, Status error) {
  boost::asio::dispatch(call->executor(),
                        [call, error = std::move(error)] { call->finish(error); });
}

}  // namespace kvstore
