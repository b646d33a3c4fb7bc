#include "rpc/unary_call.hpp"

#include <cstdint>
#include <new>

#include <boost/asio/dispatch.hpp>

namespace kvstore {

namespace {

/// Smaller answers are bounded by the number of calls that a connection may have.
constexpr std::size_t kSmall = std::size_t{16} << 10;

struct Encoded {
  std::unique_ptr<std::uint8_t[]> bytes;  // NOLINT(cppcoreguidelines-avoid-c-arrays): not zeroed
  std::size_t size = 0;
  std::unique_ptr<Readers::Held> held;

  [[nodiscard]] std::string_view text() const {
    return {reinterpret_cast<const char*>(bytes.get()), size};
  }
};

std::shared_ptr<const Encoded> encode(const google::protobuf::MessageLite& message,
                                      std::size_t size,
                                      const std::shared_ptr<Call>& call,
                                      Readers& readers) {
  auto encoded = std::make_shared<Encoded>();
  encoded->bytes = std::make_unique_for_overwrite<std::uint8_t[]>(size);
  encoded->size = size;
  if (size > kSmall) {
    encoded->held = readers.hold(
        call->client(), size, [weak = std::weak_ptr(call), executor = call->executor()] {
          boost::asio::dispatch(executor, [weak] {
            if (const auto late = weak.lock()) late->abort();
          });
        });
  }
  (void)message.SerializeWithCachedSizesToArray(encoded->bytes.get());
  return encoded;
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
  if (size <= kSmall && call->executor().running_in_this_thread()) {
    call->send(response);
    return call->finish({});
  }
  try {
    boost::asio::dispatch(call->executor(),
                          [call, encoded = encode(response, size, call, readers)] {
                            call->send(encoded->text(), encoded);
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
