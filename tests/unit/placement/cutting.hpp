// A cluster in virtual time whose groups are cut and saved.
#pragma once

#include "base/records.hpp"
#include "placement/cluster_backup.hpp"
#include "testing/disk/memory_disk.hpp"
#include "unit/placement/counting.hpp"

namespace raftkit::test::cuts {

using Catch::Contains;
using placement::ClusterCut;
using placement::ClusterCutPtr;
using Step = placement::CutRequest::Step;

inline constexpr GroupId kFirst{0};
inline constexpr GroupId kSecond{1};

/// Hosts 0 and 1 lead one group each, and the states are the counts of the commands.
class Cutting : public VirtualCluster {
 public:
  Cutting() : VirtualCluster(3, 2) {
    has_sessions = false;
    found();
    must(host(0).change({.paused = true}));
    host(0).take_leadership(kFirst);
    host(1).take_leadership(kSecond);
    pass(seconds(2));
  }

  VirtualHost& host(std::size_t number) { return (*this)[number]; }

  Result<ClusterCutPtr> cut(std::set<GroupId> groups = {kFirst, kSecond}) {
    const auto pending = std::make_shared<std::optional<Result<ClusterCutPtr>>>();
    placement::Placement& layer = host(2).placement();
    layer.cut(std::move(groups),
              {[pending](Result<ClusterCutPtr> given) { pending->emplace(std::move(given)); },
               layer.executor()});
    await_event([&] { return pending->has_value(); });
    return std::move(*pending).value();
  }
  /// Returns the state, or "lost".
  std::string state_of(GroupId group, const ClusterCut& from) {
    std::optional<std::string> state;
    const ClusterCut::Part& part = from.parts.at(group);
    host(2).placement().fetch(part.host, {group, part.stream}, [&](NodeId, const auto& piece) {
      state = piece ? piece->content.view() : "lost";
    });
    await_event([&] { return state.has_value(); });
    return state.value();
  }
  /// Takes one step on host 0, in the name of host 2.
  Result<ClusterCut> tell(Step step, std::uint64_t id = 1) {
    std::optional<Result<ClusterCut>> reply;
    runtime::Engine& engine = host(2).manager().engine();
    engine.in_strand(
        {nullptr, [&] {
           engine.host_requests().ask(
               host(0).id(),
               runtime::Topic::cut,
               base::encode_record(placement::CutRequest{id, step, {kFirst}}),
               1'000,
               [&](const auto& bytes) { reply.emplace(base::decode_record<ClusterCut>(bytes)); });
         }});
    await_event([&] { return reply.has_value(); });
    return reply.value();
  }
  Pending<ProposeResult> write(std::size_t through) {
    return host(through).begin_proposal(kFirst, Bytes::copy_of("a"));
  }

  Result<placement::ListedBy> back_up(BackupOptions options = {}) {
    options.disk = &disk;
    Result<placement::ListedBy> listed = Errc::stopped;
    run_outside([&] { listed = back_up_cluster(host(2).placement(), "/saved", options); });
    return listed;
  }
  /// Returns the groups' states in the backup.
  std::string saved() {
    const auto manifest = must(placement::Manifest::read(disk, "/saved/MANIFEST"));
    std::string states;
    for (const auto& [group, hash] : manifest.hashes) {
      std::array<std::byte, 8> buffer = {};
      const auto source = must(open_backup("/saved" + manifest.file_of(group), {&disk}));
      states += Bytes::copy_of(std::span(buffer).first(must(source->read(buffer)))).view();
      states += " ";
    }
    return states;
  }

  testing::MemoryDisk disk;
};

}  // namespace raftkit::test::cuts
