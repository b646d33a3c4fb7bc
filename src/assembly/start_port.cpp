#include "assembly/start_port.hpp"

#include <random>
#include <thread>
#include <utility>

#include "assembly/listen_probe.hpp"
#include "transport/http/members_client.hpp"
#include "transport/tcp/first_caller.hpp"

namespace raftkit::assembly {

namespace {

class TcpStartPort final : public StartPort {
 public:
  explicit TcpStartPort(TcpTransportOptions options) : options_(std::move(options)) {}

  [[nodiscard]] Result<PeerAnswer> ask(const std::string& url,
                                       std::chrono::milliseconds timeout,
                                       const std::string& address) override {
    const auto tls = Tls::open(options_.tls, null_log_sink());
    if (!tls) return Error(Errc::peer_unreachable, tls.error().message());
    NameLookup fixed;
    if (!address.empty()) fixed = [address](const std::string&) { return std::vector{address}; };
    auto answer =
        transport::ask_members(url, {timeout, kClientUrlsAttribute, fixed, *tls, options_.tunnel});
    if (answer) return answer;
    const bool is_refusal =
        answer.error() == Errc::malformed || answer.error() == Errc::protocol_mismatch;
    return Error(is_refusal ? Errc::protocol_mismatch : Errc::peer_unreachable,
                 answer.error().message());
  }

  [[nodiscard]] std::vector<std::string> look_up(const std::string& name) override {
    return addresses_of_host(name);
  }
  [[nodiscard]] bool has_tunnel() const override { return options_.tunnel != nullptr; }

  [[nodiscard]] Result<std::vector<Caller>> listen() override {
    const auto hellos = transport::await_callers(options_);
    if (!hellos) return hellos.error();
    std::vector<Caller> callers;
    for (const transport::Hello& each : *hellos)
      callers.push_back({each.cluster, each.peer_urls, each.to, each.seeks_founder});
    return callers;
  }

  [[nodiscard]] Time now() const override { return std::chrono::steady_clock::now(); }
  void wait(std::chrono::milliseconds time) override { std::this_thread::sleep_for(time); }
  [[nodiscard]] std::int64_t unix_seconds() const override {
    return std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
  }
  [[nodiscard]] std::uint64_t draw() override {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>(1)(device);
  }

 private:
  const TcpTransportOptions options_;
};

}  // namespace

Result<PeerAnswer> StartPort::members(const std::vector<std::string>& urls,
                                      std::chrono::milliseconds timeout) {
  Errc code = Errc::peer_unreachable;
  std::string failures;
  for (const std::string& url : urls) {
    auto answer = ask(url, timeout, {});
    if (answer) return answer;
    if (answer.error() == Errc::protocol_mismatch) code = Errc::protocol_mismatch;
    failures += (failures.empty() ? "" : "; ") + answer.error().message();
  }
  return Error(code, failures.empty() ? "no peer URLs to ask" : "no peer answers: " + failures);
}

std::shared_ptr<StartPort> make_tcp_start_port(TcpTransportOptions options) {
  return std::make_shared<TcpStartPort>(std::move(options));
}

}  // namespace raftkit::assembly
