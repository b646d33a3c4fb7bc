#include "lease/renewal.hpp"

#include <memory>
#include <utility>

namespace kvstore::lease {

using raftkit::Errc;
using raftkit::Error;

namespace {

// Another round is needed only if the lease expires during a round.
constexpr int kMaxRounds = 4;

/// Lives in the callbacks that it waits for.
class Renewal : public std::enable_shared_from_this<Renewal> {
 public:
  Renewal(std::shared_ptr<Lessor> lessor,
          Confirm confirm,
          RemoveCheckpoint remove_checkpoint,
          std::int64_t id,
          Lessor::RenewDone done)
      : lessor_(std::move(lessor)),
        confirm_(std::move(confirm)),
        remove_checkpoint_(std::move(remove_checkpoint)),
        id_(id),
        done_(std::move(done)) {}

  void start() {
    if (++round_ > kMaxRounds) return done_(Errc::timed_out);
    // Read first: if the term changes now, the round will not confirm this one.
    const auto term = lessor_->term();
    if (!term) return done_(Errc::not_leader);
    lessor_->renew(id_, [self = shared_from_this(), term = *term](const auto& renewed) {
      if (!renewed) return self->done_(renewed);
      self->confirm_(term, [self, term, was_found = *renewed > 0](raftkit::error_code code) {
        code ? self->done_(Error(code)) : self->finish(term, was_found);
      });
    });
  }

 private:
  void finish(raftkit::Term term, bool was_found) {
    // What had been committed before the round is applied now: it may have ended the lease, or
    // granted it.
    const auto remaining = lessor_->remaining(id_);
    if (!remaining) return done_(remaining.error());
    if (!*remaining) return done_(0);
    if ((*remaining)->is_ending) return start();
    // A grant that was applied during the round started the full TTL after the client asked. The
    // round therefore confirms that time, too, and this renewal need not wait for another.
    if (!was_found) lessor_->renew(id_, [](const auto&) {});
    const std::int64_t ttl = (*remaining)->granted;
    if (!(*remaining)->has_checkpoint) return done_(ttl);
    remove_checkpoint_(term, id_, [self = shared_from_this(), ttl](raftkit::error_code code) {
      code ? self->done_(Error(code)) : self->done_(ttl);
    });
  }

  std::shared_ptr<Lessor> lessor_;
  Confirm confirm_;
  RemoveCheckpoint remove_checkpoint_;
  std::int64_t id_;
  Lessor::RenewDone done_;
  int round_ = 0;
};

}  // namespace

void async_renew(std::shared_ptr<Lessor> lessor,
                 Confirm confirm,
                 RemoveCheckpoint remove_checkpoint,
                 std::int64_t id,
                 Lessor::RenewDone done) {
  std::make_shared<Renewal>(
      std::move(lessor), std::move(confirm), std::move(remove_checkpoint), id, std::move(done))
      ->start();
}

}  // namespace kvstore::lease
