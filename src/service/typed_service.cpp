// Starts a Service for a typed machine, and takes a Client's calls to it.
#include "raftkit/detail/text.hpp"
#include "raftkit/typed.hpp"

#include "base/no_throw.hpp"
#include "placement/placement.hpp"
#include "service/service_calls.hpp"
#include "typed/envelope.hpp"
#include "typed/formats.hpp"

namespace raftkit::detail {

/// The channel of a Service.
struct TypedAccess final : Channel {
  explicit TypedAccess(Replica any) : any_(std::move(any)) {}

  [[nodiscard]] Result<KeyGroups> key_groups() const override {
    const auto use = service().use();
    if (use == nullptr) return Errc::stopped;
    if (service().cluster() == nullptr) return KeyGroups();
    return serving::key_groups_of(*service().cluster());
  }

 private:
  [[nodiscard]] serving::RunningService& service() const { return *any_.service_; }

  void start(Sealed call, const CallLimits& limits, Answer<Bytes> answer) override {
    const Replica replica = any_.replica(call.group);
    if (call.known)
      return replica.start_watch(
          std::move(answer), limits, std::move(call.envelope), *std::move(call.known));
    if (!call.is_command)
      return replica.start_query(std::move(answer), limits, std::move(call.envelope));
    Answer<ProposeResult> applied{
        [give = std::move(answer.give)](Result<ProposeResult> done) mutable {
          done ? give(typed::take_answer(done->result)) : give(std::move(done).error());
        },
        answer.is_callback};
    call.term ? replica.start_propose_in_term(
                    std::move(applied), limits, *call.term, std::move(call.envelope))
              : replica.start_propose(std::move(applied), limits, std::move(call.envelope));
  }

  void refuse(Error why, Answer<Bytes> answer) override {
    serving::Answering<Bytes>{
        &service(), {service().use(), nullptr}, std::move(answer)}(Result<Bytes>(std::move(why)));
  }

  [[nodiscard]] Result<void> check_may_block(GroupId group) const override {
    return Callee{&service(), group}.check_may_block();
  }

  Replica any_;
};

std::shared_ptr<Channel> channel_of(const Replica& replica) {
  return std::make_shared<TypedAccess>(replica);
}

GroupId group_of(const Replica& replica) {
  return replica.group();
}

namespace {

/// A member has all keys in one group, and a host with several would look for most of them
/// elsewhere.
constexpr std::string_view kUnshardedLine = "unsharded\n";

/// Compares the machine with DATA-DIR/member/requests before it starts, and renews that file
/// afterwards.
template <class Options>
Result<Service> start_with_record(const MachineType& type,
                                  Options launch,
                                  ServiceOptions options,
                                  std::uint64_t groups) {
  constexpr std::size_t most_bytes = std::size_t{16} << 20;
  config::MemberOptions member = launch.member;
  static_cast<void>(config::complete(member));
  storage::Disk& disk = launch.disk != nullptr ? *launch.disk : storage::posix_disk();
  const std::string path = member.data_dir + "/member/requests";
  const std::string earlier = storage::read_file(disk, path, most_bytes).value_or("");
  const bool was_unsharded = earlier.ends_with(kUnshardedLine);
  if (was_unsharded && groups > 1) {
    return Error(
        Errc::invalid_option,
        format_text("--data-dir {} has all keys in one group, and PlacementOptions::groups is {}. "
                    "Set it to 1, or start a new cluster and copy the data with commands",
                    member.data_dir,
                    groups));
  }
  auto record = typed::record_of(type, earlier);
  if (!record) {
    return Error(Errc::invalid_option,
                 format_text("{}. Older replicas would fail otherwise. If the data are only a "
                             "trial, remove --data-dir {}. To start without this check, remove {}",
                             record.error().message(),
                             member.data_dir,
                             path));
  }
  if (std::is_same_v<Options, LaunchOptions> || was_unsharded) *record += kUnshardedLine;
  auto service = Service::start(std::move(launch), std::move(options));
  // A full disk must not stop the start, and the next one tries again.
  if (service && *record != earlier) {
    static_cast<void>(base::no_throw(Errc::io_error, [&] {
      return storage::write_file_atomically(disk, path, std::as_bytes(std::span(*record)));
    }));
  }
  return service;
}

}  // namespace

Result<Service> start_typed(const MachineType& type,
                            OpenMachine open,
                            LaunchOptions member,
                            ServiceOptions options) {
  member.state_machine = [&type, open, rocksdb = options.rocksdb](const StateMachineHome& home) {
    return open(type, GroupId{0}, home, rocksdb.get());
  };
  return start_with_record(type, std::move(member), std::move(options), 1);
}

Result<Service> start_typed(const MachineType& type,
                            OpenMachine open,
                            HostLaunchOptions host,
                            ServiceOptions options) {
  if (!host.placement)
    return Error(Errc::invalid_option,
                 "a host of a typed machine needs HostLaunchOptions::placement, such as {.groups = "
                 "16}; for one group, use LaunchOptions");
  host.state_machine = [&type, open, rocksdb = options.rocksdb](GroupId group,
                                                                const StateMachineHome& home) {
    return open(type, group, home, rocksdb.get());
  };
  const std::uint64_t groups = host.placement->groups;
  return start_with_record(type, std::move(host), std::move(options), groups);
}

}  // namespace raftkit::detail
