#include "assembly/host_search.hpp"

#include <atomic>
#include <thread>

#include "assembly/listen_probe.hpp"
#include "base/no_throw.hpp"
#include "base/thread_posix.hpp"

namespace raftkit::assembly {

namespace {

/// Owner: the engine's strand. The thread has `found_` until it sets `is_done_`.
class Search {
 public:
  Search(std::vector<std::string> urls, PeerAccess peers)
      : urls_(std::move(urls)), peers_(std::move(peers)) {}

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
      found_ = find_hosts(urls_, peers_, stop);
      return Result<void>();
    }));
    is_done_ = true;
  }

  const std::vector<std::string> urls_;
  const PeerAccess peers_;
  std::chrono::steady_clock::time_point next_at_;
  std::vector<FoundHost> found_;
  std::atomic<bool> is_done_ = true;
  std::jthread thread_;
};

}  // namespace

/// The request keeps the URL's name, against which TLS verifies the host's certificate.
std::vector<FoundHost> find_hosts(const std::vector<std::string>& urls,
                                  const PeerAccess& peers,
                                  const std::stop_token& stop) {
  std::vector<FoundHost> found;
  for (const std::string& text : urls) {
    const auto url = config::Url::parse(text);
    if (!url || stop.stop_requested()) continue;
    for (const std::string& address :
         peers.tunnel != nullptr ? std::vector{url->host()} : addresses_of_host(url->host())) {
      if (stop.stop_requested()) break;
      const auto look_up = [address](const std::string&) { return std::vector{address}; };
      const auto known =
          fetch_members({&text, 1}, std::chrono::seconds(1), {}, look_up, peers.tls, peers.tunnel);
      if (!known || known->host == NodeId{0}) continue;
      found.push_back({known->cluster,
                       {known->host, known->host_urls},
                       placement::Greeting::parse(known->greeting)});
      if (known->host_urls.empty()) found.back().address.peer_urls = {text};
    }
  }
  return found;
}

placement::FindHosts searching(std::vector<std::string> urls, PeerAccess peers) {
  const auto search = std::make_shared<Search>(std::move(urls), std::move(peers));
  return [search] { return search->poll(); };
}

}  // namespace raftkit::assembly
