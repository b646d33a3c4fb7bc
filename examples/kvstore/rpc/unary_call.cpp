#include "rpc/unary_call.hpp"

#include <new>

#include <boost/asio/dispatch.hpp>

namespace kvstore {

namespace {

struct Encoded {
  std::unique_ptr<Readers::Held> held;  // is released after the memory
  Call::Pieces pieces;
};

}  // namespace

std::unique_ptr<Readers::Held> hold_response(const std::shared_ptr<Call>& call,
                                             std::size_t bytes,
                                             Readers& readers) {
  if (bytes <= Readers::kSmallBytes) return nullptr;
  return readers.hold(call->client(),
                      bytes * memory_factor(*call, readers),
                      [weak = std::weak_ptr(call), executor = call->executor()] {
                        boost::asio::dispatch(executor, [weak] {
                          if (const auto late = weak.lock()) late->abort();
                        });
                      });
}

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
    Call::Pieces whole;
    whole.push_back(response.SerializeAsString());
    answer(call, std::move(whole), readers);
  } catch (const std::bad_alloc&) {
    answer(call, to_status(RequestError::response_too_large));
  }
}

void answer(const std::shared_ptr<Call>& call, Call::Pieces response, Readers& readers) {
  const auto encoded = std::make_shared<Encoded>();
  std::size_t bytes = 0;
  for (const std::string& piece : response)
    bytes += piece.size();
  encoded->held = hold_response(call, bytes, readers);
  encoded->pieces = std::move(response);
  boost::asio::dispatch(call->executor(), [call, encoded] {
    call->send_pieces({encoded->pieces.begin(), encoded->pieces.end()}, encoded);
    call->finish({});
  });
}

void answer(const std::shared_ptr<Call>& call, Status error) {
  boost::asio::dispatch(call->executor(),
                        [call, error = std::move(error)] { call->finish(error); });
}

}  // namespace kvstore
