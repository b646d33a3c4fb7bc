#include "jepsen-lite/watchers.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <map>
#include <stdexcept>

#include <grpcpp/grpcpp.h>

#include "jepsen-lite/values.hpp"
#include "jepsen-lite/workload.hpp"
#include "proto/rpc.grpc.pb.h"

namespace raftkit::jepsen {

namespace {

constexpr std::chrono::seconds kStreamTime{3};
constexpr std::chrono::seconds kPatience{60};
constexpr std::chrono::seconds kPatienceWithOne{15};
constexpr std::chrono::milliseconds kPause{50};
// The last one that is put.
const std::string kLastKey = "the end";

std::shared_ptr<grpc::Channel> connect_watcher(const std::string& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);  // a watcher that catches up gets many values at once
  return grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
}

Heard heard_of(const mvccpb::Event& event) {
  const std::hash<std::string> hash;
  const mvccpb::KeyValue& kv = event.kv();
  return {.key = kv.key(),
          .value_hash = hash(kv.value()),
          .revision = kv.mod_revision(),
          .previous = event.prev_kv().mod_revision(),
          .is_deletion = event.type() == mvccpb::Event::DELETE,
          .previous_value_hash = hash(event.prev_kv().value()),
          .is_damaged =
              kv.key().starts_with(kRegisterPrefix) && number_in(kv.value()) == kDamagedValue};
}

bool is_last(const std::vector<Heard>& heard) {
  return !heard.empty() && heard.back().key == kLastKey;
}

/// Adds what one stream says, until that ends.
void listen_once(const std::string& endpoint, std::vector<Heard>& heard) {
  const auto stub = etcdserverpb::Watch::NewStub(connect_watcher(endpoint));
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kStreamTime);
  const auto stream = stub->Watch(&context);
  etcdserverpb::WatchRequest request;
  auto& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(std::string(1, '\0'));
  create.set_prev_kv(true);
  create.set_start_revision(heard.empty() ? 1 : heard.back().revision + 1);
  stream->Write(request);
  etcdserverpb::WatchResponse response;
  while (!is_last(heard) && stream->Read(&response)) {
    for (const mvccpb::Event& event : response.events())
      heard.push_back(heard_of(event));
  }
  context.TryCancel();
}

void put_last_key(const std::vector<std::string>& endpoints) {
  etcdserverpb::PutRequest request;
  request.set_key(kLastKey);
  const auto end = std::chrono::steady_clock::now() + kPatience;
  for (std::size_t i = 0; std::chrono::steady_clock::now() < end; ++i) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kStreamTime);
    etcdserverpb::PutResponse response;
    const auto stub = etcdserverpb::KV::NewStub(connect_watcher(endpoints[i % endpoints.size()]));
    if (stub->Put(&context, request, &response).ok()) return;
  }
  throw std::runtime_error("cannot put the last key");
}

std::string text_of(const Heard& event) {
  return event.key + " at revision " + std::to_string(event.revision) + " after " +
         std::to_string(event.previous);
}

/// Empty: both are the same.
std::string difference(const std::vector<Heard>& expected, const std::vector<Heard>& heard) {
  const auto [left, right] =
      std::mismatch(expected.begin(), expected.end(), heard.begin(), heard.end());
  if (left == expected.end() && right == heard.end()) return {};
  if (left != expected.end() && right != heard.end() && text_of(*left) == text_of(*right))
    return "it received other bytes than the history has for " + text_of(*right);
  return "after " + std::to_string(left - expected.begin()) + " events it heard " +
         (right == heard.end() ? "nothing more" : text_of(*right)) + " instead of " +
         (left == expected.end() ? "nothing more" : text_of(*left));
}

/// The same for what the store says by itself: whether each version is said to follow the one
/// before.
std::string wrong_previous(const std::vector<Heard>& all) {
  std::map<std::string, std::int64_t> newest;
  for (const Heard& event : all) {
    std::int64_t& before = newest[event.key];
    if (event.previous != before)
      return text_of(event) + ", but the version before is " + std::to_string(before);
    before = event.is_deletion ? 0 : event.revision;
  }
  return {};
}

/// Returns the first event whose value is damaged, or whose previous value is not the value of the
/// key's previous event.
std::string wrong_value(const std::vector<Heard>& all) {
  std::map<std::string, std::size_t> hashes;
  for (const Heard& event : all) {
    if (event.is_damaged) return text_of(event) + " has a value that no client wrote";
    std::size_t& before = hashes[event.key];
    if (event.previous != 0 && event.previous_value_hash != before)
      return text_of(event) + " has a wrong previous value";
    before = event.value_hash;
  }
  return {};
}

}  // namespace

Watchers::Watchers(std::vector<std::string> endpoints) : endpoints_(std::move(endpoints)) {
  for (std::size_t i = 0; i < kCount; ++i)
    threads_.emplace_back([this, i] { listen(i, heard_[i]); });
}

Watchers::~Watchers() {
  has_ended_ = true;
  join();
}

void Watchers::join() {
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

void Watchers::listen(std::size_t first_member, std::vector<Heard>& heard) {
  for (std::size_t i = first_member; !is_last(heard) && !has_ended_; ++i) {
    listen_once(endpoints_[i % endpoints_.size()], heard);
    std::this_thread::sleep_for(kPause);  // do not spin on a dead member
  }
  ++finished_;
}

std::string Watchers::summary() const {
  return std::to_string(events_) + " events heard by each of " + std::to_string(kCount) +
         " watchers";
}

std::vector<std::string> Watchers::finish() {
  put_last_key(endpoints_);
  std::vector<Heard> all;
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (!is_last(all) && std::chrono::steady_clock::now() < end)
    listen_once(endpoints_.front(), all);
  events_ = all.size();
  const auto end_of_stragglers = std::chrono::steady_clock::now() + kPatienceWithOne;
  while (finished_ < kCount && std::chrono::steady_clock::now() < end_of_stragglers)
    std::this_thread::sleep_for(kPause);
  has_ended_ = true;
  join();

  std::vector<std::string> complaints;
  for (const std::string& wrong : {wrong_previous(all), wrong_value(all)}) {
    if (!wrong.empty()) complaints.push_back("the history: " + wrong);
  }
  for (std::size_t i = 0; i < kCount; ++i) {
    const std::string wrong = difference(all, heard_[i]);
    if (!wrong.empty()) complaints.push_back("watcher " + std::to_string(i) + ": " + wrong);
  }
  return complaints;
}

}  // namespace raftkit::jepsen
