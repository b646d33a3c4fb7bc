// Starts a Service for a typed machine, and takes a Client's calls to it.
#include <openssl/rand.h>

#include "raftkit/detail/text.hpp"
#include "raftkit/typed.hpp"

#include "base/assert.hpp"
#include "base/no_throw.hpp"
#include "base/text/text.hpp"
#include "placement/placement.hpp"
#include "service/client_port.hpp"
#include "service/service_calls.hpp"
#include "typed/envelope.hpp"
#include "typed/formats.hpp"

namespace raftkit::detail {

struct TypedAccess {
  class OwnChannel;
  class PortBackend;

  [[nodiscard]] static serving::RunningService& service_of(const Replica& any) {
    return *any.service_;
  }
};

/// Takes the calls of a Client in this process.
class TypedAccess::OwnChannel final : public Channel {
 public:
  explicit OwnChannel(Replica any) : any_(std::move(any)) {}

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

/// Takes the calls that come through the client port.
class TypedAccess::PortBackend final : public client::Backend {
 public:
  explicit PortBackend(const Replica& any)
      : any_(any),
        channel_(any),
        cluster_(service().engine().options().identity.cluster),
        is_placed_(service().cluster() != nullptr) {}

  void forward(GroupId group,
               SessionRequest request,
               std::chrono::milliseconds timeout,
               std::function<void(Result<ProposeResult>)> done) override {
    if (!may_exist(group)) return done(no_such_group());
    any_.replica(group).start_forward({std::move(done)}, {timeout}, std::move(request));
  }
  void query(GroupId group,
             Bytes question,
             std::optional<Bytes> known,
             std::chrono::milliseconds timeout,
             std::function<void(Result<Bytes>)> done) override {
    if (!may_exist(group)) return done(no_such_group());
    known ? any_.replica(group).start_watch(
                {std::move(done)}, {timeout}, std::move(question), *std::move(known))
          : any_.replica(group).start_query({std::move(done)}, {timeout}, std::move(question));
  }
  void locate(GroupId group, std::function<void(std::string)> done) override {
    const auto give = [done = std::move(done)](const Result<std::vector<Member>>& hosts) {
      const auto urls =
          hosts && !hosts->empty() ? urls_of(hosts->front()) : std::vector<std::string>();
      done(urls.empty() ? "" : urls.front());
    };
    if (is_placed_) return any_.replica(group).start_locate({give});
    const auto status = any_.status();
    const Member* const leader =
        status && status->leader ? status->membership->find(*status->leader) : nullptr;
    give(leader == nullptr ? std::vector<Member>() : std::vector{*leader});
  }

  [[nodiscard]] std::vector<std::string> client_urls() const override {
    std::vector<std::string> urls;
    if (const auto use = service().use(); use != nullptr && is_placed_) {
      for (const auto list = service().cluster()->list(); const auto& [id, host] : list->hosts)
        urls.append_range(urls_of(host.member));
    } else if (const auto status = any_.status()) {
      for (const Member& member : status->membership->members)
        urls.append_range(urls_of(member));
    }
    return urls;
  }
  [[nodiscard]] ClusterId cluster() const override { return cluster_; }
  [[nodiscard]] Result<KeyGroups> key_groups() const override { return channel_.key_groups(); }
  [[nodiscard]] std::chrono::nanoseconds now() const override {
    return std::chrono::steady_clock::now().time_since_epoch();
  }
  [[nodiscard]] std::uint64_t draw_secret() override {
    std::array<unsigned char, sizeof(std::uint64_t)> bytes{};
    const int is_drawn = RAND_bytes(bytes.data(), bytes.size());
    RAFTKIT_ASSERT(is_drawn == 1, "OpenSSL has no random numbers");
    return std::bit_cast<std::uint64_t>(bytes);
  }

 private:
  [[nodiscard]] serving::RunningService& service() const { return service_of(any_); }
  [[nodiscard]] bool may_exist(GroupId group) const { return is_placed_ || group == GroupId{0}; }
  static Error no_such_group() { return {Errc::not_found, "the cluster has only group 0"}; }
  static std::vector<std::string> urls_of(const Member& member) {
    const auto found = member.attributes.find(std::string(kClientUrlsAttribute));
    std::vector<std::string> urls;
    if (found == member.attributes.end()) return urls;
    for (const std::string_view url : config::split(found->second, ','))
      urls.emplace_back(url);
    return urls;
  }

  Replica any_;
  OwnChannel channel_;
  ClusterId cluster_;
  bool is_placed_;
};

std::shared_ptr<Channel> channel_of(const Replica& replica) {
  return std::make_shared<TypedAccess::OwnChannel>(replica);
}

GroupId group_of(const Replica& replica) {
  return replica.group();
}

namespace {

/// A member has all keys in one group, and a host with several would look for most of them
/// elsewhere.
constexpr std::string_view kUnshardedLine = "unsharded\n";

/// The port is bound first, so that a first start that fails there can be repeated with other
/// options.
template <class Options>
Result<Service> start_with_port(const MachineType& type,
                                Options launch,
                                ServiceOptions options,
                                const config::MemberOptions& member) {
  std::shared_ptr<serving::ClientPort> port;
  if (auto clients = std::exchange(launch.clients, std::nullopt)) {
    auto opened = base::no_throw(Errc::overloaded, [&] {
      return serving::ClientPort::open(*std::move(clients),
                                       member,
                                       launch.max_command_bytes,
                                       launch.log_sink ? launch.log_sink : null_log_sink());
    });
    if (!opened) return std::move(opened).error();
    port = *std::move(opened);
    launch.attributes[std::string(kClientUrlsAttribute)] = port->advertised();
    launch.control.watched_tls.push_back(port->tls_options());
  }
  auto service = Service::start(std::move(launch), std::move(options));
  if (!service) return service;
  TypedAccess::service_of(*service).allow_bundles();
  if (port == nullptr) return service;
  TypedAccess::service_of(*service).keep_client_port(port);
  if (auto started =
          port->start(std::make_unique<TypedAccess::PortBackend>(*service), type, member);
      !started)
    return std::move(started).error();
  return service;
}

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
                 format_text("{}. Replicas would otherwise misread data. If the data are only a "
                             "trial, remove --data-dir {}. To start without this check, remove {}",
                             record.error().message(),
                             member.data_dir,
                             path));
  }
  if (std::is_same_v<Options, LaunchOptions> || was_unsharded) *record += kUnshardedLine;
  auto service = start_with_port(type, std::move(launch), std::move(options), member);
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
