#include "bench/kv_load.hpp"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <utility>

#include "bench/kv_values.hpp"
#include "proto/rpc.pb.h"

namespace raftkit::bench {

namespace {

using std::chrono::steady_clock;

constexpr std::size_t kMaxConnections = 16;
// Beyond the load's own time.
constexpr std::chrono::seconds kPatience{60};

/// The keys that the clients ask for, until all are used or the time is over.
class Work {
 public:
  explicit Work(const LoadOptions& options) : options_(options), random_(options.seed) {}

  [[nodiscard]] bool is_over() const {
    if (options_.sequential) return begun_ == options_.keys;
    return options_.requests > 0 ? begun_ == options_.requests : steady_clock::now() >= end_;
  }
  [[nodiscard]] std::uint64_t next_key() {
    const std::uint64_t number = begun_++;
    if (options_.sequential) return options_.first_key + number;
    const bool is_range = options_.operation == Operation::range;
    const std::uint64_t taken =
        is_range && options_.keys > options_.range_keys ? options_.range_keys : 0;
    return options_.first_key + random_() % (options_.keys - taken);
  }
  [[nodiscard]] std::string next_value() { return values_.next(options_.value_bytes); }

 private:
  const LoadOptions& options_;
  std::uint64_t begun_ = 0;
  RandomValues values_;
  std::mt19937_64 random_;
  const steady_clock::time_point end_ = steady_clock::now() + options_.duration;
};

/// Sends its next request when the last one is answered.
class Client final : public Call {
 public:
  Client(const LoadOptions& options,
         Connection& connection,
         Work& work,
         LoadResult& result,
         std::function<void()> on_end)
      : options_(options),
        connection_(connection),
        work_(work),
        result_(result),
        on_end_(std::move(on_end)) {}

  void ask() {
    if (work_.is_over()) return on_end_();
    const std::uint64_t key = work_.next_key();
    begin_ = steady_clock::now();
    switch (options_.operation) {
      case Operation::put:
        return connection_.begin(*this, "/etcdserverpb.KV/Put", framed(put_of(key)));
      case Operation::transact:
        return connection_.begin(*this, "/etcdserverpb.KV/Txn", framed(transaction_of(key)));
      case Operation::grant:
        return connection_.begin(*this, "/etcdserverpb.Lease/LeaseGrant", framed(lease()));
      default:
        return connection_.begin(*this, "/etcdserverpb.KV/Range", framed(range_of(key)));
    }
  }

  void received(std::string_view message) override {
    if (options_.compact_every == 0 || is_compacting_) return;
    etcdserverpb::PutResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())))
      throw std::runtime_error("the answer to a put is not a PutResponse");
    const std::int64_t revision = response.header().revision();
    if (revision % options_.compact_every == 0) compact_to_ = revision - options_.compact_every;
  }
  void ended(const std::string& failure) override {
    if (!failure.empty()) result_.failed(failure);
    if (failure.empty() && !is_compacting_) result_.succeeded(begin_);
    is_compacting_ = compact_to_ > 0;
    is_compacting_ ? compact() : ask();
  }

 private:
  void compact() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(std::exchange(compact_to_, 0));
    connection_.begin(*this, "/etcdserverpb.KV/Compact", framed(request));
  }
  [[nodiscard]] etcdserverpb::PutRequest put_of(std::uint64_t key) const {
    etcdserverpb::PutRequest request;
    request.set_key(key_name(key));
    request.set_value(work_.next_value());
    return request;
  }
  [[nodiscard]] etcdserverpb::RangeRequest range_of(std::uint64_t key) const {
    etcdserverpb::RangeRequest request;
    request.set_key(key_name(key));
    request.set_serializable(options_.serializable);
    if (options_.operation == Operation::range)
      request.set_range_end(key_name(key + options_.range_keys));
    return request;
  }
  [[nodiscard]] etcdserverpb::TxnRequest transaction_of(std::uint64_t key) const {
    etcdserverpb::TxnRequest request;
    auto& compare = *request.add_compare();
    compare.set_key(key_name(key));
    compare.set_target(etcdserverpb::Compare::VERSION);
    compare.set_result(etcdserverpb::Compare::GREATER);
    for (auto* branch : {request.mutable_success(), request.mutable_failure()}) {
      *branch->Add()->mutable_request_put() = put_of(key);
      *branch->Add()->mutable_request_range() = range_of(key);
    }
    return request;
  }
  static etcdserverpb::LeaseGrantRequest lease() {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(600);
    return request;
  }

  const LoadOptions& options_;
  Connection& connection_;
  Work& work_;
  LoadResult& result_;
  std::function<void()> on_end_;
  std::int64_t compact_to_ = 0;  // if positive, the next request is a compaction
  bool is_compacting_ = false;
  steady_clock::time_point begin_;
};

}  // namespace

Connections::Connections(const LoadOptions& options) : longest_(options.duration + kPatience) {
  const std::size_t wanted =
      options.connections > 0 ? options.connections : std::min(options.clients, kMaxConnections);
  for (std::size_t i = 0; i < std::max(wanted, options.endpoints.size()); ++i) {
    all_.push_back(
        std::make_unique<Connection>(io_, options.endpoints[i % options.endpoints.size()]));
  }
  if (options.user) log_in(*options.user);
}

void Connections::log_in(const Credentials& user) {
  std::optional<LoginResult> result;
  Login login([&](const LoginResult& ended) { result = ended; });
  login.begin(of(0), user);
  of(0).flush();
  while (!result) {
    if (io_.run_one_for(kPatience) == 0)
      throw std::runtime_error("the server does not answer the login of " + user.name);
  }
  if (!result->failure.empty())
    throw std::runtime_error("cannot log in as " + user.name + ": " + result->failure);
  for (const auto& connection : all_)
    connection->use_token(result->token);
}

void Connections::run() {
  for (const auto& connection : all_)
    connection->flush();
  io_.run_for(longest_);
  if (!io_.stopped()) throw std::runtime_error("the servers do not answer any more");
}

std::string key_name(std::uint64_t number) {
  std::string digits = std::to_string(number);
  if (digits.size() < 9) digits.insert(0, 9 - digits.size(), '0');
  return "key-" + digits;
}

std::uint32_t LoadResult::quantile(double share) const {
  const auto index = static_cast<std::size_t>(share * static_cast<double>(microseconds.size() - 1));
  return microseconds[index];
}

void LoadResult::succeeded(steady_clock::time_point begin) {
  ++operations;
  const auto took = steady_clock::now() - begin;
  microseconds.push_back(static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(took).count()));
}

void LoadResult::failed(const std::string& why) {
  if (failures++ == 0) first_failure = why;
}

LoadResult run_load(const LoadOptions& options) {
  Connections connections(options);
  LoadResult result;
  Work work(options);
  std::size_t running = options.clients;
  const auto on_end = [&] {
    if (--running == 0) connections.stop();
  };
  std::vector<std::unique_ptr<Client>> clients;
  for (std::size_t i = 0; i < options.clients; ++i)
    clients.push_back(std::make_unique<Client>(options, connections.of(i), work, result, on_end));
  const auto begin = steady_clock::now();
  for (const auto& client : clients)
    client->ask();
  connections.run();
  result.seconds = std::chrono::duration<double>(steady_clock::now() - begin).count();
  std::sort(result.microseconds.begin(), result.microseconds.end());
  return result;
}

}  // namespace raftkit::bench
