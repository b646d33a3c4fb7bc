// Which failures may be retried.
#include "raftkit/retry.hpp"

#include <catch2/catch.hpp>

#include "support/printing.hpp"

namespace raftkit {

TEST_CASE("Any operation may be retried if it did nothing and the cause can pass", "[retry]") {
  const Errc code = GENERATE(Errc::not_leader,
                             Errc::no_leader,
                             Errc::proposal_dropped,
                             Errc::overloaded,
                             Errc::out_of_space,
                             Errc::not_caught_up,
                             Errc::transfer_aborted,
                             Errc::stopped,
                             Errc::removed,
                             Errc::is_witness);
  CHECK(may_retry(code));
  CHECK(may_retry(code, Idempotent::yes));
}

TEST_CASE("Only an idempotent operation may be retried if its outcome is unknown", "[retry]") {
  const Errc code = GENERATE(Errc::commit_unknown, Errc::timed_out, Errc::peer_unreachable);
  CHECK_FALSE(may_retry(code));
  CHECK(may_retry(code, Idempotent::yes));
}

TEST_CASE("An operation that would fail in the same way is not retried", "[retry]") {
  const Errc code = GENERATE(Errc::command_too_large,
                             Errc::invalid_argument,
                             Errc::not_supported,
                             Errc::session_expired,
                             Errc::peer_not_found,
                             Errc::state_machine_failed,
                             Errc::malformed);
  CHECK_FALSE(may_retry(code, Idempotent::yes));
}

TEST_CASE("Success and the codes of other categories are not retried", "[retry]") {
  const error_code foreign(static_cast<int>(Errc::no_leader), boost::system::generic_category());
  CHECK_FALSE(may_retry(foreign, Idempotent::yes));
  CHECK_FALSE(may_retry(error_code(), Idempotent::yes));
}

TEST_CASE("A session request is proposed again only if it was refused", "[retry]") {
  CHECK(may_retry(SessionStatus::refused));
  CHECK_FALSE(may_retry(SessionStatus::applied));
  CHECK_FALSE(may_retry(SessionStatus::expired));
  CHECK_FALSE(may_retry(SessionStatus::stale));
  CHECK_FALSE(may_retry(SessionStatus::malformed));
}

}  // namespace raftkit
