#include "assembly/host_search.hpp"

#include <algorithm>
#include <atomic>
#include <thread>

#include "assembly/first_start.hpp"
#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"

namespace raftkit::assembly {

namespace {

/// Owner: the engine's strand. The thread has `found_` until it sets `is_done_`.
class Search {
 public:
  Search(std::vector<std::string> urls, std::shared_ptr<StartPort> port)
      : urls_(std::move(urls)), port_(std::move(port)) {}

  std::vector<FoundHost> poll() {
    if (!is_done_) return {};
    std::vector<FoundHost> found = std::exchange(found_, {});
    const auto now = std::chrono::steady_clock::now();
    if (now < next_at_) return found;
    next_at_ = now + std::chrono::seconds(2);
    is_done_ = false;
    const auto started = base::no_throw(Errc::overloaded, [this] {
      const base::SignalsBlocked blocked;
      thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
      return Result<void>();
    });
    if (!started) is_done_ = true;
    return found;
  }

 private:
  void run(const std::stop_token& stop) {
    static_cast<void>(base::no_throw(Errc::io_error, [&] {
      found_ = find_hosts(urls_, *port_, stop);
      return Result<void>();
    }));
    is_done_ = true;
  }

  const std::vector<std::string> urls_;
  const std::shared_ptr<StartPort> port_;
  std::chrono::steady_clock::time_point next_at_;
  std::vector<FoundHost> found_;
  std::atomic<bool> is_done_ = true;
  std::jthread thread_;
};

/// A cluster with another token may look for its former founder at this address for ever.
Result<std::optional<Caller>> await_own_cluster(const config::MemberOptions& options,
                                                const placement::ServiceMark& own,
                                                StartPort& port,
                                                LogSink& log) {
  const auto has_other_token = [&own](const FoundHost& each) {
    return each.greeting.service.token != 0 && each.greeting.service.token != own.token;
  };
  const auto callers = listen_for_cluster(port, log);
  if (!callers) return callers.error();
  const auto plan = plan_to_found(options, {}, port);
  for (const Caller& each : *callers) {
    if (!each.seeks_founder || (plan && plan->identity.member == each.callee) ||
        std::ranges::none_of(find_hosts(each.peer_urls, port), has_other_token))
      return std::optional(each);
  }
  return std::optional<Caller>();
}

}  // namespace

/// The request keeps the URL's name, against which TLS verifies the host's certificate.
std::vector<FoundHost> find_hosts(const std::vector<std::string>& urls,
                                  StartPort& port,
                                  const std::stop_token& stop) {
  std::vector<FoundHost> found;
  for (const std::string& text : urls) {
    const auto url = config::Url::parse(text);
    if (!url || stop.stop_requested()) continue;
    for (const std::string& address :
         port.has_tunnel() ? std::vector{url->host()} : port.look_up(url->host())) {
      if (stop.stop_requested()) break;
      const auto known = port.ask(text, std::chrono::seconds(1), address);
      if (!known || known->host == NodeId{0}) continue;
      found.push_back({known->cluster,
                       {known->host, known->host_urls},
                       placement::Greeting::parse(known->greeting)});
      if (known->host_urls.empty()) found.back().address.peer_urls = {text};
    }
  }
  return found;
}

Result<FoundCluster> find_cluster(const config::MemberOptions& options,
                                  const std::vector<std::string>& urls,
                                  const placement::ServiceMark& own,
                                  StartPort& port,
                                  LogSink& log) {
  const bool may_found = !is_joining(options);
  const auto is_before = [&port, began = port.now()](auto time) {
    return port.now() < began + time;
  };
  std::vector<FoundHost> found;
  Result<std::optional<ClusterId>> cluster = std::optional<ClusterId>();
  const auto is_open_after_asking = [&](const std::vector<std::string>& asked) {
    found = find_hosts(asked, port);
    cluster = placement::JoinPolicy::choose_cluster(found, own, may_found);
    return cluster && !*cluster;
  };
  bool is_open = is_open_after_asking(urls);
  // A lone founder that starts at the same time answers only when it has listened.
  while (is_open && !may_found && is_before(4 * TcpTransportOptions().backoff_max)) {
    port.wait(std::chrono::milliseconds(100));
    is_open = is_open_after_asking(urls);
  }
  const bool listens = founds_alone(options) && !port.has_tunnel();
  while (is_open && listens && is_before(kDnsTime) && maybe_wait_for_dns(urls, port, log))
    is_open = is_open_after_asking(urls);
  bool has_listened = false;
  if (is_open && listens) {
    const auto caller = await_own_cluster(options, own, port, log);
    if (!caller) return caller.error();
    has_listened = !*caller;
    is_open_after_asking(*caller ? (*caller)->peer_urls : urls);
    if (*caller && found.empty()) return called_by(**caller, options);
  }
  if (!cluster) return cluster.error();
  return FoundCluster{
      *cluster, placement::hosts_of(cluster->value_or(ClusterId()), found), has_listened};
}

placement::FindHosts searching(std::vector<std::string> urls, std::shared_ptr<StartPort> port) {
  const auto search = std::make_shared<Search>(std::move(urls), std::move(port));
  return [search] { return search->poll(); };
}

}  // namespace raftkit::assembly
