#include "jepsen-lite/lists.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <random>
#include <sstream>
#include <stdexcept>

#include "jepsen-lite/client.hpp"

namespace raftkit::jepsen {

namespace {

constexpr std::size_t kClients = 3;
constexpr std::size_t kLongest = 200;  // then the next list grows
constexpr std::chrono::seconds kLastListReadTimeout{30};

std::string key_of(std::size_t list) {
  return "lists/" + std::to_string(list);
}

ListJudge::Elements parse(const std::string& text) {
  std::istringstream words(text);
  ListJudge::Elements elements;
  for (std::int64_t element = 0; words >> element;)
    elements.push_back(element);
  return elements;
}

/// A list as its key has it.
struct Seen {
  std::string text;
  std::int64_t revision = 0;  // 0: there is no such key
};

/// Appends, provided that nothing else has changed the list since.
etcdserverpb::TxnRequest append_to(const std::string& key, const Seen& seen, std::int64_t element) {
  etcdserverpb::TxnRequest request;
  auto& compare = *request.add_compare();
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_mod_revision(seen.revision);
  auto& put = *request.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(seen.text + std::to_string(element) + " ");
  return request;
}

}  // namespace

std::string ListJudge::answered(const Elements& list, std::size_t known) {
  if (list.size() < known) {
    return "an answer has " + std::to_string(list.size()) + " elements, although " +
           std::to_string(known) + " were known before the question";
  }
  const std::size_t common = std::min(list.size(), longest_.size());
  const auto [left, right] = std::mismatch(
      list.begin(), list.begin() + static_cast<std::ptrdiff_t>(common), longest_.begin());
  if (left != list.begin() + static_cast<std::ptrdiff_t>(common)) {
    return "element " + std::to_string(left - list.begin()) + " is " + std::to_string(*left) +
           " in one answer and " + std::to_string(*right) + " in another";
  }
  if (list.size() > longest_.size()) longest_ = list;
  known_ = std::max(known_, list.size());
  return {};
}

std::string ListJudge::wrong_element() const {
  std::set<std::int64_t> before;
  for (const std::int64_t element : longest_) {
    if (refused_.contains(element)) return std::to_string(element) + " is there, but was refused";
    if (!before.insert(element).second) return std::to_string(element) + " is there twice";
  }
  return {};
}

/// One client thread.
class Lists::Client {
 public:
  Client(Lists& all, std::uint64_t seed)
      : all_(all), random_(seed), stubs_(connect_to_stores(all.endpoints_)) {}

  void run() {
    while (!all_.is_stopping_) {
      const std::size_t list = all_.current_;
      const auto seen = read(list);
      if (!seen) {
        std::this_thread::sleep_for(kPauseAfterError);
      } else if (parse(seen->text).size() >= kLongest) {
        std::size_t expected = list;
        all_.current_.compare_exchange_strong(expected, list + 1);
      } else {
        append(list, *seen);
      }
    }
  }

  /// Empty: no answer.
  std::optional<Seen> read(std::size_t list) {
    etcdserverpb::RangeRequest request;
    request.set_key(key_of(list));
    etcdserverpb::RangeResponse response;
    grpc::ClientContext context;
    set_deadline(context);
    const std::size_t known = known_of(list);
    if (!stub().Range(&context, request, &response).ok()) return std::nullopt;
    ++all_.reads_;
    Seen seen;
    if (response.kvs_size() > 0) seen = {response.kvs(0).value(), response.kvs(0).mod_revision()};
    judge(list, seen.text, known);
    return seen;
  }

 private:
  void append(std::size_t list, const Seen& seen) {
    const std::int64_t element = all_.next_element_++;
    const etcdserverpb::TxnRequest request = append_to(key_of(list), seen, element);
    etcdserverpb::TxnResponse response;
    grpc::ClientContext context;
    set_deadline(context);
    const std::size_t known = known_of(list);
    const Outcome outcome = outcome_of(stub().Txn(&context, request, &response));
    if (outcome == Outcome::unknown) return;
    if (outcome == Outcome::did_not_happen || !response.succeeded()) {
      const std::lock_guard lock(all_.mutex_);
      return all_.judges_[list].refused(element);
    }
    ++all_.appends_;
    judge(list, request.success(0).request_put().value(), known + 1);
  }

  std::size_t known_of(std::size_t list) {
    const std::lock_guard lock(all_.mutex_);
    if (all_.judges_.size() <= list) all_.judges_.resize(list + 1);
    return all_.judges_[list].known();
  }

  void judge(std::size_t list, const std::string& text, std::size_t known) {
    const ListJudge::Elements elements = parse(text);
    const std::lock_guard lock(all_.mutex_);
    all_.complain(key_of(list), all_.judges_[list].answered(elements, known));
  }

  etcdserverpb::KV::Stub& stub() { return *stubs_[random_() % stubs_.size()]; }

  Lists& all_;
  std::mt19937_64 random_;
  std::vector<std::unique_ptr<etcdserverpb::KV::Stub>> stubs_;
};

Lists::Lists(std::vector<std::string> endpoints, std::uint64_t seed)
    : endpoints_(std::move(endpoints)) {
  for (std::size_t i = 0; i < kClients; ++i)
    threads_.emplace_back([this, i, seed] { Client(*this, seed + i).run(); });
}

Lists::~Lists() {
  end();
}

void Lists::end() {
  is_stopping_ = true;
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

void Lists::complain(const std::string& key, const std::string& complaint) {
  if (!complaint.empty()) complaints_.push_back(key + ": " + complaint);
}

std::string Lists::summary() const {
  return std::to_string(judges_.size()) + " lists, " + std::to_string(appends_) + " appends, " +
         std::to_string(reads_) + " reads";
}

std::vector<std::string> Lists::finish() {
  end();
  Client reader(*this, 0);
  const auto latest = std::chrono::steady_clock::now() + kLastListReadTimeout;
  for (std::size_t list = 0; list < judges_.size(); ++list) {
    while (!reader.read(list)) {
      if (std::chrono::steady_clock::now() > latest)
        throw std::runtime_error("cannot read " + key_of(list) + " at the end");
      std::this_thread::sleep_for(kPauseAfterError);
    }
    complain(key_of(list), judges_[list].wrong_element());
  }
  return std::move(complaints_);
}

}  // namespace raftkit::jepsen
