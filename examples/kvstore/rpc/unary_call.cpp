#include "rpc/unary_call.hpp"

#include <cstdint>
#include <new>
#include <span>

#include <boost/asio/dispatch.hpp>

namespace kvstore {

namespace {

/// Smaller answers are bounded by the number of calls that a connection may have.
constexpr std::size_t kSmall = std::size_t{16} << 10;

struct Encoded {
  raftkit::Bytes bytes;
  std::unique_ptr<Readers::Held> held;
};

std::shared_ptr<const Encoded> hold(raftkit::Bytes bytes,
                                    const std::shared_ptr<Call>& call,
                                    Readers& readers) {
  auto encoded = std::make_shared<Encoded>();
  encoded->bytes = std::move(bytes);
  encoded->held = hold_response(call, encoded->bytes.size(), readers);
  return encoded;
}

}  // namespace

std::unique_ptr<Readers::Held> hold_response(const std::shared_ptr<Call>& call,
                                             std::size_t bytes,
                                             Readers& readers) {
  if (bytes <= kSmall) return nullptr;
  return readers.hold(
      call->client(), bytes, [weak = std::weak_ptr(call), executor = call->executor()] {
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
  if (size <= kSmall && call->executor().running_in_this_thread()) {
    call->send(response);
    return call->finish({});
  }
  try {
    const auto serialize = [&](std::span<std::byte> out) {
      (void)response.SerializeWithCachedSizesToArray(reinterpret_cast<std::uint8_t*>(out.data()));
    };
    answer(call, raftkit::Bytes::build(size, serialize), readers);
  } catch (const std::bad_alloc&) {
    answer(call, to_status(RequestError::response_too_large));
  }
}

void answer(const std::shared_ptr<Call>& call, raftkit::Bytes response, Readers& readers) {
  boost::asio::dispatch(call->executor(),
                        [call, encoded = hold(std::move(response), call, readers)] {
                          call->send(encoded->bytes.view(), encoded);
                          call->finish({});
                        });
}

void answer(const std::shared_ptr<Call>& call, Status error) {
  boost::asio::dispatch(call->executor(),
                        [call, error = std::move(error)] { call->finish(error); });
}

}  // namespace kvstore
