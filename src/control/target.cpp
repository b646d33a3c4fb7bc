#include "control/target.hpp"

#include "raftkit/detail/awaited.hpp"

#include "base/records.hpp"
#include "control/local_socket.hpp"
#include "placement/cluster_backup.hpp"

namespace raftkit::control {

namespace {

constexpr std::chrono::seconds kStrandPatience{5};
constexpr std::chrono::seconds kPeerPatience{2};

template <class T, class Work>
Result<T> on_strand(const Target& target, const std::stop_token& stop, const Work& work) {
  runtime::Engine& engine = *target.engine;
  const detail::Awaited<T> result;
  engine.in_strand({nullptr, [&engine, result, work] {
                      result(engine.is_finished() ? Result<T>(Errc::stopped) : work());
                    }});
  auto done = result.wait(stop, kStrandPatience);
  if (done) return done;
  std::string reason = "the member has stopped";
  LogLevel worst = LogLevel::info;
  for (const LoggedEvent& each : target.events->all()) {
    worst = std::max(worst, each.level);
    if (each.level == worst && worst != LogLevel::info)
      reason = "the member has stopped. It has logged: " + each.text;
  }
  if (done.error() != Errc::timed_out) return Error(done.error().code(), reason);
  return Error(
      Errc::timed_out,
      "the member's event loop does not answer: the program blocks it, or does not run it");
}

}  // namespace

HostReport Target::make_report() const {
  HostReport report = report_of(*engine, host, cluster);
  report.events = events->all();
  report.start = readiness->check(report, *engine, cluster);
  Member& own = report.hosts[self.id];
  own = {self.id, self.name, self.peer_urls.empty() ? own.peer_urls : self.peer_urls};
  vitals->add_to(
      report.details, cluster == nullptr ? std::nullopt : cluster->disk_use(), Vitals::now());
  return report;
}

Result<HostReport> Target::fetch_report(const std::stop_token& stop) const {
  return on_strand<HostReport>(*this, stop, [*this] { return make_report(); });
}

/// A follower gets an election timeout to apply what was committed at the first look.
Result<ClusterView> Target::survey(const std::stop_token& stop) const {
  const auto timeout =
      engine->options().heartbeat_interval * engine->options().hub.election_timeout_ticks;
  auto view = look(stop, nullptr);
  for (const auto pause : {timeout / 10, timeout - timeout / 10}) {
    if (!view || !view->has(Code::replica_lags) || !detail::sleep_unless(stop, pause)) break;
    view = look(stop, &*view);
  }
  if (!view || cluster == nullptr) return view;
  std::vector<NodeId> down;
  for (const Problem& each : view->problems) {
    if (each.code == Code::host_unreachable && !view->list->is_in_maintenance(each.host))
      down.push_back(each.host);
  }
  if (!down.empty()) view->forecast = forecast(down, stop);
  if (view->forecast) view->problems = diagnose(*view);
  return view;
}

std::optional<placement::Overview> Target::forecast(const std::vector<NodeId>& retired,
                                                    const std::stop_token& stop) const {
  placement::ListChange change;
  for (const NodeId each : retired)
    change.retired[each] = true;
  const detail::Awaited<placement::Overview> asked;
  cluster->forecast(change, {asked, engine->executor()});
  auto overview = asked.wait(stop, kPeerPatience);
  return overview ? std::optional(*std::move(overview)) : std::nullopt;
}

Result<ClusterView> Target::look(const std::stop_token& stop, const ClusterView* earlier) const {
  using Asked = std::map<NodeId, detail::Awaited<Bytes>>;
  const auto asked = on_strand<Asked>(*this, stop, [own = engine] {
    const auto ticks =
        static_cast<std::uint64_t>(kPeerPatience / own->options().heartbeat_interval);
    Asked all;
    for (const NodeId other : own->hub().links().hosts())
      own->host_requests().ask(other, runtime::Topic::report, {}, ticks + 1, all[other]);
    return all;
  });
  auto own = asked ? fetch_report(stop) : asked.error();
  if (!own) return own.error();
  ClusterView::Reports reports;
  reports.emplace(self.id, std::move(own));
  for (const auto& [other, answer] : *asked)
    reports.emplace(other, base::decode_record<HostReport>(answer.wait(stop, kStrandPatience)));
  ClusterView view{self.id, host != nullptr};
  view.title = program_name();
  view.control = options;
  view.cluster = engine->options().identity.cluster;
  if (cluster != nullptr) view.take(*cluster);
  if (const auto taken = view.list == nullptr ? std::nullopt : view.list->backed_up_at)
    view.listed_backup_seconds = std::max(placement::unix_seconds_now(), *taken) - *taken;
  view.take(std::move(reports), earlier);
  return view;
}

}  // namespace raftkit::control
