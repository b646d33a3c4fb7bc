// A load program that sends logins at a fixed rate, however slowly the servers answer them.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <exception>
#include <iostream>
#include <map>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>

#include "bench/http2_client.hpp"
#include "bench/kv_load.hpp"
#include "bench/kv_login.hpp"
#include "proto/rpc.pb.h"

namespace raftkit::bench {

namespace {

using std::chrono::steady_clock;

constexpr const char* kLoginsUsage =
    R"(usage: kv-logins --endpoint [https://]HOST:PORT --user NAME:PASSWORD [OPTION VALUE]...
  --endpoint E     each adds one connection, and the connections take turns
  --source IP      the local address of the connections
  --rate N         logins per second (default 10)
  --seconds N      how long (default 5)
  --names KIND     same: NAME (default); numbered: NAME0, NAME1, ...; random: NAME and a random number
Each successful login is followed by a put with its token.
prints one line for each outcome, separated by tabs: the outcome, its count, and the median and largest latency in us
)";

// After the last login, the program waits this long for the missing answers.
constexpr std::chrono::seconds kGrace{10};

enum class Names : std::uint8_t { same, numbered, random };

struct LoginOptions {
  std::vector<std::string> endpoints;
  std::string source;
  Credentials user;
  std::uint64_t rate = 10;
  std::uint64_t seconds = 5;
  Names names = Names::same;
};

LoginOptions parse_login_options(const std::vector<std::string>& words) {
  const std::map<std::string, Names> kinds = {
      {"same", Names::same}, {"numbered", Names::numbered}, {"random", Names::random}};
  LoginOptions options;
  if (words.size() % 2 != 0) throw std::invalid_argument(words.back());
  for (std::size_t i = 0; i < words.size(); i += 2) {
    const std::string& flag = words[i];
    const std::string& value = words[i + 1];
    if (flag == "--endpoint")
      options.endpoints.push_back(value);
    else if (flag == "--source")
      options.source = value;
    else if (flag == "--user")
      options.user = parse_credentials(value);
    else if (flag == "--rate")
      options.rate = std::stoull(value);
    else if (flag == "--seconds")
      options.seconds = std::stoull(value);
    else if (flag == "--names" && kinds.contains(value))
      options.names = kinds.at(value);
    else
      throw std::invalid_argument(std::string(flag).append(" ").append(value));
  }
  if (options.endpoints.empty() || options.user.name.empty())
    throw std::invalid_argument("a command line without --endpoint or --user");
  return options;
}

struct Outcomes {
  std::map<std::string, LoadResult> by_name;
  std::uint64_t unanswered = 0;
};

/// A login and, if it succeeds, a put with its token. Owner: the thread that runs the connection.
class Attempt final : public Call {
 public:
  Attempt(Connection& connection, const Credentials& user, Outcomes& outcomes)
      : connection_(connection),
        outcomes_(outcomes),
        login_([this](const LoginResult& result) { on_login(result); }) {
    ++outcomes_.unanswered;
    login_.begin(connection_, user);
    connection_.flush();
  }

  void received(std::string_view /*message*/) override {}
  void ended(const std::string& failure) override {
    record("put", failure);
    --outcomes_.unanswered;
  }

 private:
  void on_login(const LoginResult& result) {
    record("login", result.failure);
    if (!result.failure.empty()) {
      --outcomes_.unanswered;
      return;
    }
    etcdserverpb::PutRequest request;
    request.set_key(key_name(0));
    begin_ = steady_clock::now();
    connection_.use_token(result.token);
    connection_.begin(*this, "/etcdserverpb.KV/Put", framed(request));
    connection_.use_token("");
  }
  void record(const std::string& call, const std::string& failure) {
    outcomes_.by_name[call + ": " + (failure.empty() ? "ok" : failure)].succeeded(begin_);
  }

  Connection& connection_;
  Outcomes& outcomes_;
  Login login_;
  steady_clock::time_point begin_ = steady_clock::now();
};

Outcomes send_logins(const LoginOptions& options) {
  boost::asio::io_context io(1);
  Outcomes outcomes;
  std::deque<Attempt> attempts;
  std::deque<Connection> connections;
  for (const std::string& endpoint : options.endpoints)
    connections.emplace_back(io, endpoint, options.source);

  std::random_device random;
  const auto begin = steady_clock::now();
  for (std::uint64_t number = 0; number < options.rate * options.seconds; ++number) {
    io.run_until(begin + std::chrono::microseconds(number * 1'000'000 / options.rate));
    Credentials user = options.user;
    if (options.names != Names::same)
      user.name += std::to_string(options.names == Names::random ? random() : number);
    attempts.emplace_back(connections[number % connections.size()], user, outcomes);
  }
  const auto deadline = steady_clock::now() + kGrace;
  while (outcomes.unanswered > 0 && steady_clock::now() < deadline)
    io.run_one_until(deadline);
  return outcomes;
}

void print_outcomes(const Outcomes& outcomes) {
  for (const auto& [name, unsorted] : outcomes.by_name) {
    auto result = unsorted;
    std::sort(result.microseconds.begin(), result.microseconds.end());
    std::cout << name << '\t' << result.operations << '\t' << result.quantile(0.5) << '\t'
              << result.quantile(1) << '\n';
  }
  if (outcomes.unanswered > 0) std::cout << "no answer\t" << outcomes.unanswered << "\t0\t0\n";
}

}  // namespace

}  // namespace raftkit::bench

int main(int argc, char** argv) {
  namespace bench = raftkit::bench;
  try {
    bench::print_outcomes(bench::send_logins(bench::parse_login_options({argv + 1, argv + argc})));
    return 0;
  } catch (const std::invalid_argument& wrong) {
    std::cerr << "kv-logins: cannot read " << wrong.what() << '\n' << bench::kLoginsUsage;
    return 2;
  } catch (const std::exception& failed) {
    std::cerr << "kv-logins: " << failed.what() << '\n';
    return 1;
  }
}
