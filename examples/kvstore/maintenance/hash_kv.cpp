#include "maintenance/hash_kv.hpp"

#include <utility>

namespace kvstore {

using etcdserverpb::HashKVResponse;
using raftkit::Result;

void async_hash_kv(const ServiceContext& context,
                   std::int64_t revision,
                   mvcc::Hasher::Pace pace,
                   HashKvDone done) {
  auto view = context.state_machine.view();
  HashKVResponse answer;
  context.complete(*answer.mutable_header(), context.replica.status());
  answer.mutable_header()->set_revision(view->revision());
  answer.set_compact_revision(view->compacted());
  if (revision <= 0) revision = view->revision();
  if (revision > view->revision() || revision < view->compacted()) return done(answer);
  answer.set_hash_revision(revision);
  context.state_machine.async_hash(
      std::move(view),
      revision,
      pace,
      [answer, done = std::move(done)](const Result<std::uint32_t>& hash) mutable {
        if (!hash) return done(hash.error());
        answer.set_hash(*hash);
        done(answer);
      });
}

}  // namespace kvstore
