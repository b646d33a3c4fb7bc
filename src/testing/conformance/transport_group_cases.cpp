// The conformance cases for transports that implement GroupTransport.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "testing/conformance/transport_bench.hpp"

namespace raftkit::testing {

namespace {

constexpr GroupId kSomeGroup{7};
constexpr GroupId kLastGroup{0xffffffffffffffff};

/// Node 1 is a host, and node 2 is what the case asks for. Both are connected to each other.
struct HostAndPeer {
  HostAndPeer(Bench& bench, NodeKind kind_of_peer)
      : host(bench.add(1, kSuiteCluster, NodeKind::host)),
        peer(bench.add(2, kSuiteCluster, kind_of_peer)) {
    host.set_peers({&peer});
    peer.set_peers({&host});
    host.await_connected(peer);
    peer.await_connected(host);
  }

  TestNode& host;
  TestNode& peer;
};

Envelope in_group(Envelope message, GroupId group, NodeId from_member = {}, NodeId to_member = {}) {
  message.group = group;
  message.from_member = from_member;
  message.to_member = to_member;
  return message;
}

/// Returns `message` with each of the fields that only a connection between hosts carries.
std::vector<Envelope> variants_for_hosts(const Envelope& message) {
  return {in_group(message, kSomeGroup),
          in_group(message, {}, NodeId{0x11}),
          in_group(message, {}, {}, NodeId{0x22}),
          in_group(message, kLastGroup, NodeId{0xffffffffffffffff}, NodeId{0x22})};
}

Envelope snapshot_announcement(const TestNode& from, const TestNode& to) {
  Membership membership;
  membership.voters = {NodeId{0x11}, NodeId{0x22}};
  membership.members.resize(2);
  membership.members[0].id = NodeId{0x11};
  membership.members[0].host = from.id();
  membership.members[1].id = NodeId{0x22};
  membership.members[1].host = to.id();
  return envelope(
      from,
      to,
      SnapshotRequest{{{Term{6}, Index{1000}}, std::make_shared<const Membership>(membership)}});
}

/// Sends a snapshot and waits for the outcome.
Result<void> transfer_snapshot(TestNode& from,
                               const Envelope& announcement,
                               std::string text,
                               std::optional<Errc> source_failure = std::nullopt) {
  const SnapshotMeta& meta = std::get<SnapshotRequest>(announcement.message).snapshot;
  const auto outcome = from.send_snapshot(
      announcement, std::make_unique<TestSource>(meta, std::move(text), source_failure));
  return from.await_end(outcome);
}

void expect_known_as_hosts(const TestNode& node, const TestNode& peer, bool expected) {
  const auto introduction = node.introduction_of(peer);
  expect(introduction && introduction->is_host == expected, "Introduction::is_host is wrong");
}

/// Only one side calls, so that the introductions of the caller and of the called node both show.
void hosts_recognise_each_other(Bench& bench) {
  TestNode& caller = bench.add(1, kSuiteCluster, NodeKind::host);
  TestNode& called = bench.add(2, kSuiteCluster, NodeKind::host);
  caller.run_groups([&](GroupTransport& groups) {
    expect(!groups.carries_groups(called.id()), "an unknown peer carries groups");
  });
  caller.set_peers({&called});
  caller.await_connected(called);
  caller.run_groups([&](GroupTransport& groups) {
    expect(groups.carries_groups(called.id()), "a connected host carries no groups");
  });
  expect_known_as_hosts(caller, called, true);
  expect_known_as_hosts(called, caller, true);
  expect(called.introduction_of(caller)->peer_urls == caller.identity().peer_urls,
         "a host calls without its peer URLs");
}

void messages_keep_their_groups(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  std::vector<Envelope> sent;
  for (const Envelope& message :
       {heartbeat(pair.host, pair.peer, 1), append(pair.host, pair.peer, 1, content(100'000))}) {
    const std::vector<Envelope> variants = variants_for_hosts(message);
    sent.append_range(variants);
    pair.host.send(variants);
    pair.peer.await_messages(sent.size());
  }
  expect(pair.peer.messages() == sent, "a message arrives with another group or other members");
}

void a_turn_of_many_groups_fits(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  std::vector<Envelope> sent;
  for (std::uint64_t group = 1; group <= 10'000; ++group) {
    sent.push_back(in_group(heartbeat(pair.host, pair.peer, group), GroupId{group}));
    sent.push_back(
        in_group(envelope(pair.host, pair.peer, HeartbeatResponse{group}), GroupId{group}));
  }
  pair.host.send(sent);
  pair.peer.await_messages(sent.size());
  expect(pair.peer.messages() == sent, "the messages of one turn arrive changed or out of order");
}

void notices_keep_their_place(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  std::vector<GroupEvent> expected;
  for (const std::size_t size : {10U, 0U, 256U * 1024U, 5'000U, 1U})
    expected.push_back(
        {GroupEvent::Kind::notices, pair.host.id(), {}, expected.size(), content(size)});
  pair.host.run([&](Transport& transport) {
    for (const GroupEvent& event : expected) {
      dynamic_cast<GroupTransport&>(transport).queue_notices(pair.peer.id(), event.body);
      std::vector<Envelope> next{heartbeat(pair.host, pair.peer, event.number)};
      transport.send(next);
    }
  });
  pair.peer.await_messages(expected.size());
  expect(pair.peer.group_events() == expected,
         "notices arrive changed, or out of order with other control messages");
}

void notices_leave_with_an_empty_send(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  bench.wait_quietly();  // so that no write is running which would take them along
  pair.host.run_groups([&](GroupTransport& groups) {
    groups.queue_notices(NodeId{0x99}, content(1));
    groups.queue_notices(pair.peer.id(), content(2));
  });
  pair.host.send({});
  pair.peer.await_group_events({{GroupEvent::Kind::notices, pair.host.id(), {}, 0, content(2)}});
}

void a_drained_queue_is_reported_once(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  const Bytes payload = content(std::min(std::size_t{1} << 20, bench.options.max_queue_bytes / 8));
  std::vector<Envelope> appends;
  for (std::uint64_t index = 1; index <= 3; ++index)
    appends.push_back(append(pair.host, pair.peer, index, payload));
  pair.host.run_groups([&](GroupTransport& groups) {
    std::vector<Envelope> moved = appends;
    dynamic_cast<Transport&>(groups).send(moved);
    expect(groups.queued_bytes(pair.peer.id()) >= payload.size(),
           "queued_bytes() does not count waiting appends");
    expect(groups.queued_bytes(NodeId{0x99}) == 0, "bytes are queued for an unknown peer");
    groups.report_when_drained(pair.peer.id());
  });
  const GroupEvent drained{GroupEvent::Kind::drained, pair.peer.id(), {}, 0, {}};
  pair.host.await_group_events({drained});
  pair.host.send(appends);
  pair.peer.await_messages(2 * appends.size());
  pair.host.await_group_events({drained});

  pair.host.run_groups([&](GroupTransport& groups) { groups.report_when_drained(pair.peer.id()); });
  pair.host.await_group_events({drained, drained});
}

void exchanges_keep_their_groups(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  const Bytes body = content(100'000);
  // A transport may refuse a request until it has heard from the peer.
  pair.host.await("a request to be taken", [&] {
    bool is_taken = false;
    pair.host.run_groups([&](GroupTransport& groups) {
      is_taken = groups.send_group_request(kSomeGroup, pair.peer.id(), 5, body).has_value();
    });
    return is_taken;
  });
  pair.peer.await_group_events({{GroupEvent::Kind::request, pair.host.id(), kSomeGroup, 5, body}});

  pair.peer.run_groups([&](GroupTransport& groups) {
    expect(groups.send_group_reply(kSomeGroup, pair.host.id(), 5, content(3)).has_value() &&
               groups.send_group_reply(kLastGroup, pair.host.id(), 6, Errc::not_leader).has_value(),
           "a reply to a connected host is refused");
  });
  pair.host.await_group_events(
      {{GroupEvent::Kind::reply, pair.peer.id(), kSomeGroup, 5, content(3)},
       {GroupEvent::Kind::reply,
        pair.peer.id(),
        kLastGroup,
        6,
        {},
        make_error_code(Errc::not_leader)}});
}

void snapshots_keep_their_groups(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  const auto announcements = variants_for_hosts(snapshot_announcement(pair.host, pair.peer));
  for (const Envelope& announcement : announcements) {
    const std::string text(content(300'000 + pair.peer.snapshots().size()).view());
    expect(transfer_snapshot(pair.host, announcement, text).has_value(),
           "a group's snapshot fails");
    const auto received = pair.peer.snapshots().back();
    const std::lock_guard lock(received->mutex);
    expect(received->announcement == announcement,
           "accept_snapshot() sees another group or other members");
    expect(received->content == text, "a group's snapshot arrives altered");
  }
  pair.peer.await_messages(announcements.size());
  expect(pair.peer.messages() == announcements,
         "a SnapshotRequest arrives with another group or other members");
}

void a_busy_host_defers_a_snapshot(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::host);
  const Envelope announcement = in_group(snapshot_announcement(pair.host, pair.peer), kSomeGroup);
  pair.peer.set_snapshot_policy({Errc::overloaded, {}, {}});
  // This source fails as soon as it is read.
  const auto refused = transfer_snapshot(pair.host, announcement, "", Errc::corrupt_data);
  expect(!refused && refused.error() == Errc::overloaded,
         "the sender does not learn of the refusal before it reads the content");

  pair.peer.set_snapshot_policy({});
  expect(transfer_snapshot(pair.host, announcement, "later").has_value(),
         "a snapshot fails after a refused one");
}

void expect_only_group_zero(TestNode& from, TestNode& to) {
  expect_known_as_hosts(from, to, false);
  std::vector<Envelope> sent = variants_for_hosts(heartbeat(from, to, 1));
  sent.push_back(heartbeat(from, to, 2));
  from.send(sent);
  to.await_messages(1);
  expect(to.messages() == std::vector{sent.back()},
         "a group or a member ID passes between a host and a single node");

  for (const Envelope& announcement : variants_for_hosts(snapshot_announcement(from, to))) {
    const auto refused = transfer_snapshot(from, announcement, "text");
    expect(!refused && refused.error() == Errc::not_supported,
           "a group's snapshot does not fail with not_supported");
  }
  expect(to.snapshots().empty(), "a group's snapshot is offered to the handler");
  expect(transfer_snapshot(from, snapshot_announcement(from, to), "text").has_value(),
         "a snapshot of group 0 fails");
}

void a_single_node_shares_only_group_zero(Bench& bench) {
  const HostAndPeer pair(bench, NodeKind::single);
  pair.host.run_groups([&](GroupTransport& groups) {
    const NodeId single = pair.peer.id();
    expect(!groups.carries_groups(single), "the connection to a single node carries groups");
    groups.queue_notices(single, content(10));
    for (const auto& sent : {groups.send_group_request(kSomeGroup, single, 1, {}),
                             groups.send_group_reply(kSomeGroup, single, 1, Bytes())})
      expect(!sent && sent.error() == Errc::not_supported,
             "a group's request or reply does not fail with not_supported");
  });
  expect_only_group_zero(pair.host, pair.peer);
  expect_only_group_zero(pair.peer, pair.host);
}

void each_connection_decides_anew(Bench& bench) {
  TestNode& host = HostAndPeer(bench, NodeKind::single).host;
  for (const NodeKind kind : {NodeKind::host, NodeKind::single}) {
    TestNode& peer = bench.add(2, kSuiteCluster, kind);
    peer.set_peers({&host});
    host.await("the restarted peer to receive a message", [&] {
      host.send({in_group(heartbeat(host, peer, 1), kSomeGroup), heartbeat(host, peer, 2)});
      return !peer.messages().empty();
    });
    const GroupId first = kind == NodeKind::host ? kSomeGroup : GroupId{};
    expect(peer.messages().front().group == first,
           "a restarted peer is treated as what it was before");
  }
}

}  // namespace

CaseDefinitions<Bench> group_cases() {
  return {
      {"hosts recognise each other", hosts_recognise_each_other},
      {"messages between hosts keep their groups and members", messages_keep_their_groups},
      {"the control messages of 10,000 groups fit into one send", a_turn_of_many_groups_fits},
      {"notices keep their place among control messages", notices_keep_their_place},
      {"notices leave with a send that has no messages", notices_leave_with_an_empty_send},
      {"a drained queue is reported once per request", a_drained_queue_is_reported_once},
      {"requests and replies between hosts keep their groups", exchanges_keep_their_groups},
      {"snapshots between hosts keep their groups and members", snapshots_keep_their_groups},
      {"a busy host refuses a snapshot before its content is read", a_busy_host_defers_a_snapshot},
      {"a host and a single node exchange only group 0", a_single_node_shares_only_group_zero},
      {"a peer may restart as a host or as a single node", each_connection_decides_anew},
  };
}

}  // namespace raftkit::testing
