#include "testing/simulation/sim_outsider.hpp"

#include "raftkit/detail/text.hpp"

#include "testing/simulation/hosts/sim_host.hpp"

namespace raftkit::testing {

namespace {

std::vector<std::string> client_urls_of(const auto& hosts) {
  std::vector<std::string> urls;
  for (const auto& [id, host] : hosts)
    urls.push_back(std::to_string(id.value));
  return urls;
}

}  // namespace

/// Only the event loop of a host that is up calls it. The simulator chooses the group of each
/// request, so all keys are in that group.
class SimOutsider::HostBackend final : public client::Backend {
 public:
  HostBackend(SimWorld& world, NodeId host, GroupId group)
      : world_(world), host_(host), group_(group) {}

  void forward(GroupId group,
               SessionRequest request,
               milliseconds timeout,
               std::function<void(Result<ProposeResult>)> done) override {
    const auto give = [done = std::move(done)](error_code failed, const ProposeResult& result) {
      done(failed ? Result<ProposeResult>(Error(failed)) : result);
    };
    layer().calls().forward(group, std::move(request), timeout, {give, layer().executor()});
  }
  void query(GroupId group,
             Bytes question,
             std::optional<Bytes> /*known*/,
             milliseconds timeout,
             std::function<void(Result<Bytes>)> done) override {
    layer().calls().query(
        group, std::move(question), timeout, {std::move(done), layer().executor()});
  }
  void locate(GroupId group, std::function<void(std::string)> done) override {
    const auto give = [done = std::move(done)](const Result<std::vector<Member>>& hosts) {
      done(hosts && !hosts->empty() ? std::to_string(hosts->front().id.value) : "");
    };
    layer().locate(group, {give, layer().executor()});
  }
  [[nodiscard]] std::vector<std::string> client_urls() const override {
    return client_urls_of(layer().list()->hosts);
  }
  [[nodiscard]] ClusterId cluster() const override {
    return layer().engine().options().identity.cluster;
  }
  [[nodiscard]] Result<raftkit::detail::KeyGroups> key_groups() const override {
    return raftkit::detail::KeyGroups{group_, 1};
  }
  [[nodiscard]] std::chrono::nanoseconds now() const override { return world_.now(); }
  [[nodiscard]] std::uint64_t draw_secret() override { return world_.random.next(); }

 private:
  [[nodiscard]] placement::Placement& layer() const { return world_.hosts.at(host_)->placement(); }

  SimWorld& world_;
  NodeId host_;
  GroupId group_;
};

SimOutsider::SimOutsider(SimWorld& world, GroupId group)
    : world_(world),
      group_(group),
      clock_(world.clock),
      system_(world.clock, clock_, world.random, {std::chrono::microseconds(100), {}, {}}),
      remote_(*this, client_urls_of(world.hosts), std::nullopt, SessionClientOptions().retry_for) {}

void SimOutsider::after(milliseconds pause, std::function<void()> then) {
  system_.post_at(clock_.now() + pause, std::move(then));
}

SimTime SimOutsider::draw_delay() {
  return between(world_.random,
                 std::chrono::microseconds(50),
                 world_.random.below(200) == 0 ? seconds(12) : milliseconds(3));
}

void SimOutsider::post(const std::string& url,
                       const Bytes& body,
                       milliseconds timeout,
                       Lane /*lane*/,
                       OnResponse done) {
  const std::uint64_t number = ++last_request_;
  requests_[number] = std::move(done);
  after(timeout, [this, number] { end(number, Errc::commit_unknown); });
  system_.post_at(clock_.now() + draw_delay(),
                  [this, host = NodeId{*parse_number<std::uint64_t>(url)}, body, number] {
                    deliver(host, body, number);
                  });
}

/// A paused host gets the request when it resumes.
void SimOutsider::deliver(NodeId id, const Bytes& body, std::uint64_t number) {
  const auto host = world_.hosts.find(id);
  if (host == world_.hosts.end() || !host->second->is_up())
    return end(number, Errc::peer_unreachable);
  host->second->post([weak = weak_from_this(), &own = *host->second, body, number] {
    if (const auto self = weak.lock(); self != nullptr && own.is_responsive())
      self->serve(own, body, number);
  });
}

void SimOutsider::serve(SimHost& host, const Bytes& body, std::uint64_t number) {
  const SimulationOptions::Typed& typed = world_.options.typed;
  const auto* const type =
      typed.previous != nullptr && !host.is_upgraded ? typed.previous : typed.machine;
  auto& gateway = gateways_[{host.id(), type}];
  if (gateway == nullptr)
    gateway =
        std::make_shared<client::Gateway>(std::make_unique<HostBackend>(world_, host.id(), group_),
                                          *type,
                                          NodeOptions().max_command_bytes,
                                          nullptr);
  gateway
      ->serve(body.view(),
              {"outsider"},
              [weak = weak_from_this(), number](const client::Answers& answers) {
                const auto self = weak.lock();
                if (self == nullptr) return;
                Result<Bytes> response = base::encode_record(answers);
                if (chance(self->world_.random, 2)) response = Errc::commit_unknown;
                self->system_.post_at(
                    self->clock_.now() + self->draw_delay(),
                    [own = self.get(), number, response] { own->end(number, response); });
              })
      .value();
}

void SimOutsider::end(std::uint64_t number, Result<Bytes> response) {
  if (const auto request = requests_.extract(number)) request.mapped()(std::move(response));
}

}  // namespace raftkit::testing
