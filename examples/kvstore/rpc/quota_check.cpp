#include "rpc/quota_check.hpp"

#include "rpc/alarms.hpp"

namespace kvstore {

void async_check_quota(const ServiceContext& context,
                       std::size_t bytes,
                       const std::string& client,
                       std::function<void(const Status&)> done) {
  // It asks the file system.
  context.readers.async_read(
      Readers::Kind::write,
      client,
      [&context, bytes, done = std::move(done)](raftkit::error_code unable) {
        if (unable) return done(to_status(raftkit::Error(unable)));
        const std::uint64_t used = context.state_machine.sizes().in_use_bytes;
        if (context.quota->admits(bytes, used)) return done({});
        raise_no_space(context, used, [done] { done(to_status(RequestError::no_space)); });
      });
}

void QuotaCheck::tick() {
  const std::uint64_t puts = context_.state_machine.operation_counts().puts();
  if (std::exchange(puts_, puts) == puts || context_.quota->most_bytes() == Quota::kNone) return;
  async_check_quota(context_, 0, "the quota check", [](const Status&) {});
}

}  // namespace kvstore
