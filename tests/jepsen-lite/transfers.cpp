#include "jepsen-lite/transfers.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <stdexcept>

#include "jepsen-lite/client.hpp"
#include "jepsen-lite/values.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::size_t kTransferClients = 3;
constexpr std::size_t kAccounts = 5;
constexpr std::int64_t kFirstBalance = 100;
constexpr std::chrono::seconds kLastBalanceReadTimeout{30};

std::string account_key(std::size_t account) {
  return "accounts/" + std::to_string(account);
}

void put(etcdserverpb::TxnRequest& request, std::size_t account, std::int64_t balance) {
  auto& put = *request.add_success()->mutable_request_put();
  put.set_key(account_key(account));
  put.set_value(value_of(balance));
}

void require_revision(etcdserverpb::TxnRequest& request,
                      std::size_t account,
                      std::int64_t revision) {
  auto& compare = *request.add_compare();
  compare.set_key(account_key(account));
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_mod_revision(revision);
}

etcdserverpb::TxnRequest open_accounts() {
  etcdserverpb::TxnRequest request;
  require_revision(request, 0, 0);
  for (std::size_t account = 0; account < kAccounts; ++account)
    put(request, account, kFirstBalance);
  return request;
}

etcdserverpb::TxnRequest read_accounts() {
  etcdserverpb::TxnRequest request;
  for (std::size_t account = 0; account < kAccounts; ++account)
    request.add_success()->mutable_request_range()->set_key(account_key(account));
  return request;
}

/// Empty: there are none yet.
Accounts accounts_in(const etcdserverpb::TxnResponse& response) {
  Accounts accounts;
  for (const auto& each : response.responses()) {
    for (const auto& kv : each.response_range().kvs())
      accounts.push_back({number_in(kv.value()), kv.mod_revision()});
  }
  return accounts;
}

std::string text_of(const Accounts& accounts) {
  std::string text;
  for (const Account& account : accounts) {
    text += " " + std::to_string(account.balance) + " (revision " +
            std::to_string(account.revision) + ")";
  }
  return text;
}

/// Whether an answer may be this, if `known` was known before the question.
bool is_possible(const Accounts& accounts, const std::vector<std::int64_t>& known) {
  if (accounts.empty()) return known.front() == 0;
  if (accounts.size() != kAccounts) return false;
  std::int64_t sum = 0;
  for (std::size_t i = 0; i < kAccounts; ++i) {
    if (accounts[i].balance < 0 || accounts[i].revision < known[i]) return false;
    sum += accounts[i].balance;
  }
  return sum == kFirstBalance * std::int64_t{kAccounts};
}

}  // namespace

/// One client thread.
class Transfers::Client {
 public:
  Client(Transfers& all, std::uint64_t seed)
      : all_(all), random_(seed), stubs_(connect_to_stores(all.endpoints_)) {}

  void run() {
    while (!all_.is_stopping_) {
      const auto accounts = read();
      if (!accounts) {
        std::this_thread::sleep_for(kPauseAfterError);
      } else if (accounts->empty()) {
        (void)send(open_accounts());
      } else if (accounts->size() == kAccounts) {
        transfer(*accounts);
      }
    }
  }

  /// Empty: no answer.
  std::optional<Accounts> read() {
    const std::vector<std::int64_t> known = all_.known();
    const auto response = send(read_accounts());
    if (!response) return std::nullopt;
    ++all_.reads_;
    Accounts accounts = accounts_in(*response);
    all_.judge(accounts, known);
    return accounts;
  }

 private:
  /// Empty: no answer.
  std::optional<etcdserverpb::TxnResponse> send(const etcdserverpb::TxnRequest& request) {
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    set_deadline(context);
    auto& stub = *stubs_[random_() % stubs_.size()];
    if (!stub.Txn(&context, request, &response).ok()) return std::nullopt;
    return response;
  }

  void transfer(const Accounts& accounts) {
    const std::size_t from = random_() % kAccounts;
    const std::size_t to = (from + 1 + random_() % (kAccounts - 1)) % kAccounts;
    const std::int64_t balance = accounts[from].balance;
    if (balance == 0) return;
    const auto amount =
        static_cast<std::int64_t>(1 + random_() % static_cast<std::uint64_t>(balance));
    etcdserverpb::TxnRequest request;
    require_revision(request, from, accounts[from].revision);
    require_revision(request, to, accounts[to].revision);
    put(request, from, balance - amount);
    put(request, to, accounts[to].balance + amount);
    const auto response = send(request);
    if (response && response->succeeded())
      all_.acknowledge(from, to, response->header().revision());
  }

  Transfers& all_;
  std::mt19937_64 random_;
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs_;
};

Transfers::Transfers(std::vector<std::string> endpoints, std::uint64_t seed)
    : endpoints_(std::move(endpoints)), known_(kAccounts) {
  for (std::size_t i = 0; i < kTransferClients; ++i)
    threads_.emplace_back([this, i, seed] { Client(*this, seed + i).run(); });
}

Transfers::~Transfers() {
  end();
}

void Transfers::end() {
  is_stopping_ = true;
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

std::vector<std::int64_t> Transfers::known() {
  const std::lock_guard lock(mutex_);
  return known_;
}

void Transfers::judge(const Accounts& accounts, const std::vector<std::int64_t>& known) {
  const std::lock_guard lock(mutex_);
  if (!is_possible(accounts, known)) {
    std::string complaint = "accounts:" + text_of(accounts) + ", when these revisions were known:";
    for (const std::int64_t revision : known)
      complaint += " " + std::to_string(revision);
    complaints_.push_back(std::move(complaint));
  }
  for (std::size_t i = 0; i < accounts.size() && i < kAccounts; ++i)
    known_[i] = std::max(known_[i], accounts[i].revision);
}

void Transfers::acknowledge(std::size_t from, std::size_t to, std::int64_t revision) {
  ++transfers_;
  const std::lock_guard lock(mutex_);
  for (const std::size_t account : {from, to})
    known_[account] = std::max(known_[account], revision);
}

std::string Transfers::summary() const {
  return std::to_string(transfers_) + " transfers, " + std::to_string(reads_) + " reads";
}

std::vector<std::string> Transfers::finish() {
  end();
  Client reader(*this, 0);
  const auto latest = std::chrono::steady_clock::now() + kLastBalanceReadTimeout;
  while (!reader.read()) {
    if (std::chrono::steady_clock::now() > latest)
      throw std::runtime_error("cannot read the accounts at the end");
    std::this_thread::sleep_for(kPauseAfterError);
  }
  return std::move(complaints_);
}

}  // namespace raftkit::jepsen
