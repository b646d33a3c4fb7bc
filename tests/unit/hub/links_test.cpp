// The notices between hosts, and the links that number them.
#include "hub/links.hpp"

#include <limits>

#include <catch2/catch.hpp>

#include "base/protobuf_wire.hpp"
#include "support/printing.hpp"
#include "unit/hub/fake_ports.hpp"

namespace raftkit::test::links_test {

using hub::Notice;
using hub::NoticeKind;
using hub::Notices;
using Arrival = hub::Links::Arrival;

constexpr NodeId kPeer{2};
const Notice kSleep{NoticeKind::sleep, GroupId{2}, NodeId{3}, NodeId{4}, Term{5}, Index{6}};

TEST_CASE("Notices keep their encoding", "[hub][notices]") {
  const Notices notices{7, 8, {kSleep}, true};
  const std::string_view bytes =
      "\x08\x07\x10\x08\x20\x01\x1a\x0c\x08\x01\x10\x02\x18\x03\x20\x04\x28\x05\x30\x06";

  CHECK(hub::encode(notices).view() == bytes);
  CHECK(hub::decode_notices(Bytes::copy_of(bytes)).value() == notices);
}

TEST_CASE("The largest message of notices fits a transport and is decoded unchanged",
          "[hub][notices]") {
  constexpr auto most = std::numeric_limits<std::uint64_t>::max();
  const Notice large{NoticeKind::claim,
                     GroupId{most},
                     NodeId{most},
                     NodeId{most},
                     Term{most},
                     Index{most},
                     Errc::store_mismatch};
  const Notices notices{most, most, std::vector(Notices::kMost, large), true};

  const Bytes bytes = hub::encode(notices);

  CHECK(bytes.size() <= 256 << 10);
  CHECK((hub::decode_notices(bytes).value() == notices));
}

TEST_CASE("Unknown kinds and fields of notices are skipped", "[hub][notices]") {
  Notice unknown = kSleep;
  unknown.kind = static_cast<NoticeKind>(GENERATE(0, 100, 255));
  base::ProtoWriter more;
  more.always_text(15, "a field of a newer version");
  const std::string bytes(hub::encode(Notices{1, 2, {unknown, kSleep}}).view());

  const auto decoded = hub::decode_notices(Bytes::copy_of(bytes + std::string(more.bytes())));

  CHECK(decoded.value() == Notices{1, 2, {kSleep}});
}

TEST_CASE("Truncated notices are malformed", "[hub][notices]") {
  const std::string_view bytes = GENERATE("\x08", "\x1a\x05\x08\x01", "\x1a\x02\x08\x80");

  CHECK(hub::decode_notices(Bytes::copy_of(bytes)).error() == Errc::malformed);
}

/// The links of a host with one group, which has a member on a connected peer.
struct Linked {
  Linked() {
    links.use({kPeer, {"a"}});
    links.announce();
    links.on_report({kPeer, PeerState::connected});
  }
  /// Returns the hosts that have fallen silent.
  std::vector<NodeId> tick(int count) {
    std::vector<NodeId> silent;
    for (; count > 0; --count) {
      for (const NodeId host : links.tick())
        silent.push_back(host);
      links.send();
      links.announce();
    }
    return silent;
  }
  [[nodiscard]] Notices sent(std::size_t at) const {
    return hub::decode_notices(std::get<Bytes>(ports.packets.at(at).content)).value();
  }

  hub::HubOptions options{.self = NodeId{1}, .is_hosted = true, .epoch = 77};
  FakeHostPorts ports;
  hub::Links links{options, ports};
};

TEST_CASE_METHOD(Linked, "A host sends each peer one numbered beat per tick", "[hub][links]") {
  tick(3);

  REQUIRE(ports.packets.size() == 3);
  CHECK(sent(0) == Notices{77, 0, {}, true, false, 0, 0, 100});
  CHECK(sent(2) == Notices{77, 2, {}, true, false, 0, 0, 100});
}

TEST_CASE_METHOD(Linked,
                 "No snapshot is captured for a host that is connected but not yet heard",
                 "[hub][links]") {
  CHECK_FALSE(links.admits_snapshot(kPeer));
}

TEST_CASE_METHOD(Linked, "Notices that cannot be sent leave a gap", "[hub][links]") {
  links.on_report({kPeer, PeerState::disconnected});
  links.notify(kPeer, kSleep);
  links.send();

  links.on_report({kPeer, PeerState::connected});
  links.send();

  REQUIRE(ports.packets.size() == 1);
  CHECK(sent(0).number == 1);
}

TEST_CASE_METHOD(Linked, "Too many notices for one message are split", "[hub][links]") {
  for (std::size_t count = 0; count <= Notices::kMost; ++count)
    links.notify(kPeer, kSleep);

  links.send();

  CHECK(sent(0).notices.size() == Notices::kMost);
  CHECK(sent(1) == Notices{77, 1, {kSleep}, true, false, 0, 0, 100});
}

TEST_CASE_METHOD(Linked, "Each long outage of a peer is reported once", "[hub][links]") {
  const auto reports = [this] { return ports.count(hub::HostEvent::Kind::peer_unreachable); };
  const PeerState attempt = GENERATE(PeerState::refused, PeerState::disconnected);
  const auto fail_for = [&](int ticks) {
    links.on_report({kPeer, PeerState::disconnected, Errc::peer_unreachable});
    links.on_report({kPeer, attempt, Errc::peer_unreachable});
    tick(ticks);
  };

  fail_for(29);
  links.on_report({kPeer, PeerState::connected});
  tick(100);
  CHECK(reports() == 0);

  fail_for(30);
  CHECK(reports() == 1);
  fail_for(100);
  CHECK(reports() == 1);

  links.on_report({kPeer, PeerState::connected});
  fail_for(30);
  CHECK(reports() == 2);
}

TEST_CASE_METHOD(Linked, "A peer that rejects this host is not unreachable", "[hub][links]") {
  links.on_report({kPeer, PeerState::disconnected, Errc::peer_unreachable});
  links.on_report({kPeer, PeerState::rejected, Errc::cluster_mismatch});

  tick(100);

  CHECK(ports.count(hub::HostEvent::Kind::peer_unreachable) == 0);
}

TEST_CASE_METHOD(Linked, "A single Node gets no notices", "[hub][links]") {
  ports.without_groups.insert(kPeer);
  links.on_report({kPeer, PeerState::connected});

  links.notify(kPeer, kSleep);
  tick(2);

  CHECK(links.is_single_node(kPeer));
  CHECK(ports.packets.empty());
}

TEST_CASE_METHOD(Linked, "Only a host with another origin is not heard", "[hub][links]") {
  const std::uint64_t own = GENERATE(0U, 7U);
  const std::uint64_t other = GENERATE(0U, 7U, 8U);
  const bool differ = own == 7 && other == 8;
  links.set_origin(own);
  const auto beat = [this](std::uint64_t origin) {
    const Bytes bytes = hub::encode({.notices = {}, .origin = origin});
    return links.on_notices(kPeer, hub::decode_notices(bytes).value());
  };

  CHECK((beat(other) == Arrival::unknown_host) == differ);
  CHECK(links.is_heard(kPeer) != differ);
  CHECK(links.foreign_caller().has_value() == differ);
  tick(30);
  CHECK(sent(0).origin == own);
  CHECK_FALSE(links.foreign_caller());
  CHECK(links.is_foreign(kPeer) == differ);

  CHECK(beat(own) == Arrival::after_gap);
  CHECK_FALSE(links.is_foreign(kPeer));
}

TEST_CASE_METHOD(Linked, "A first beat, a gap and a new epoch cause doubt", "[hub][links]") {
  CHECK(links.on_notices(kPeer, {5, 0, {}}) == Arrival::after_gap);
  CHECK(links.on_notices(kPeer, {5, 1, {}}) == Arrival::in_order);
  CHECK(links.on_notices(kPeer, {5, 3, {}}) == Arrival::after_gap);
  CHECK(links.on_notices(kPeer, {5, 4, {}}) == Arrival::in_order);
  CHECK(links.on_notices(kPeer, {6, 5, {}}) == Arrival::after_gap);
  CHECK(links.on_notices(NodeId{9}, {6, 0, {}}) == Arrival::unknown_host);
}

TEST_CASE_METHOD(Linked,
                 "A host falls silent after an election timeout, and its return causes doubt",
                 "[hub][links]") {
  static_cast<void>(links.on_notices(kPeer, {5, 0, {}}));

  CHECK(tick(9).empty());
  CHECK(tick(1) == std::vector{kPeer});
  CHECK(tick(20).empty());
  CHECK(links.silent_ticks(kPeer) == 30);
  CHECK(links.on_notices(kPeer, {5, 1, {}}) == Arrival::after_gap);
}

TEST_CASE_METHOD(Linked, "A host with rare beats gets four of its intervals", "[hub][links]") {
  const Notices beat{.epoch = 5, .notices = {}, .beat_milliseconds = 1'000};
  static_cast<void>(links.on_notices(kPeer, hub::decode_notices(hub::encode(beat)).value()));

  CHECK(tick(39).empty());
  CHECK(tick(1) == std::vector{kPeer});
}

TEST_CASE_METHOD(Linked, "A restart or a refusal ends the time a host was heard", "[hub][links]") {
  static_cast<void>(links.on_notices(kPeer, {5, 0, {}}));
  tick(4);
  CHECK(links.heard_ticks(kPeer) == 4);

  static_cast<void>(links.on_notices(kPeer, {6, 0, {}}));
  CHECK(links.heard_ticks(kPeer) == 0);

  links.on_report({kPeer, PeerState::refused});
  CHECK_FALSE(links.is_heard(kPeer));
}

TEST_CASE_METHOD(Linked, "A host is reached at the URLs that any group names", "[hub][links]") {
  links.use({kPeer, {"a", "b"}});
  links.announce();
  CHECK(ports.peers == std::vector<PeerAddress>{{kPeer, {"a", "b"}}});

  links.release({kPeer, {"a", "b"}});
  links.announce();
  CHECK(ports.peers == std::vector<PeerAddress>{{kPeer, {"a"}}});
}

TEST_CASE_METHOD(Linked, "A link that no group uses expires after ten timeouts", "[hub][links]") {
  links.release({kPeer, {"a"}});

  tick(99);
  CHECK(ports.peers == std::vector<PeerAddress>{{kPeer, {"a"}}});
  tick(1);
  CHECK(ports.peers.empty());

  // A late message names the host without its URLs.
  links.use({kPeer});
  tick(1);
  CHECK(ports.peers == std::vector<PeerAddress>{{kPeer, {"a"}}});
}

TEST_CASE_METHOD(Linked, "A caller stays a peer for as long as it wants beats", "[hub][links]") {
  const NodeId caller{9};
  REQUIRE(links.note_caller({caller, StoreId{9}, {}, {"c"}, true}));

  for (std::uint64_t number = 0; number < 200; ++number) {
    static_cast<void>(links.on_notices(caller, {5, number, {}, true}));
    tick(1);
  }

  CHECK(ports.peers.back() == PeerAddress{caller, {"c"}});
  tick(100);
  CHECK(ports.peers.size() == 1);
}

}  // namespace raftkit::test::links_test
