// How the members of a group answer a host that asks whether its replica is still one of them.
#include <catch2/catch.hpp>

#include "base/founders.hpp"
#include "core/lineage.hpp"
#include "driver/peers/era.hpp"
#include "support/core_group.hpp"
#include "support/printing.hpp"
#include "unit/hub/hubs.hpp"

namespace raftkit::test::inquiries_test {

using hub::NoticeKind;

/// Hosts 1 and 2 run group 1, and host 3 has stopped its replica. Group 2 keeps them connected.
struct Asked {
  explicit Asked(const Membership& members = *voters(3)) : founders(base::with_founders(members)) {
    hubs.end(3, 1);
    REQUIRE(hubs.rest());
  }

  void inquire() {
    hubs.host(3).hub->inquire(inquiry);
    hubs.tick(3);
  }

  MembershipPtr founders;
  Hubs hubs{{.hosts = founders->members.size(), .groups = 2, .founders = founders}};
  hub::Notice inquiry{.kind = NoticeKind::inquire,
                      .group = GroupId{1},
                      .from = NodeId{3},
                      .to = {},
                      .term = Term{2},
                      .index = Index{2},
                      .founding_digest = founders->founding_digest};
};

TEST_CASE_METHOD(Asked, "Only a removed replica of the same history is dismissed", "[hub]") {
  inquire();
  CHECK(hubs.sent(NoticeKind::dismiss) == 0);
  REQUIRE(hubs.succeeds(hubs.change(1, MemberOperation::remove, {NodeId{3}})));
  bool is_dismissed = false;

  SECTION("it has the same history") {
    is_dismissed = true;
  }
  SECTION("it has a mark") {
    const auto& own = hubs.at(1, 1).replica->driver();
    inquiry.marked_index = own.applied_index();
    is_dismissed = GENERATE(true, false);
    inquiry.mark = core::mark_at(own.membership()->lineage, inquiry.marked_index).value().number +
                   (is_dismissed ? 0 : 1);
  }
  SECTION("it is empty") {
    inquiry = {NoticeKind::inquire, GroupId{1}, NodeId{3}, {}};
    is_dismissed = true;
  }
  SECTION("it has other founders") {
    ++inquiry.founding_digest;
  }
  SECTION("it was forced") {
    inquiry.term = driver::next_era(inquiry.term);
  }
  SECTION("it knows more than the group has committed") {
    inquiry.index = Index{1'000};
  }
  inquire();

  CHECK((hubs.sent(NoticeKind::dismiss) > 0) == is_dismissed);
}

TEST_CASE("A witness dismisses a replica once it is removed", "[hub][witness]") {
  Membership members = *voters(4);
  members.members.back().is_witness = true;
  Asked asked(members);
  std::size_t by_witness = 0;
  asked.hubs.loses = [&by_witness](const hub::Notice& notice) {
    if (notice.kind == NoticeKind::dismiss && notice.from == NodeId{4}) ++by_witness;
    return false;
  };
  asked.inquire();
  CHECK(by_witness == 0);

  REQUIRE(asked.hubs.succeeds(asked.hubs.change(1, MemberOperation::remove, {NodeId{3}})));
  REQUIRE(asked.hubs.rest());
  asked.inquire();

  CHECK(by_witness == 1);
}

TEST_CASE_METHOD(Asked, "The inquiry of an empty member wakes its leader", "[hub]") {
  const bool is_empty = GENERATE(false, true);
  if (is_empty) inquiry.index = {};
  hubs.notices.clear();

  inquire();

  CHECK((hubs.sent(NoticeKind::wake) > 0) == is_empty);
}

}  // namespace raftkit::test::inquiries_test
