#include "differential/operation.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <ostream>

#include "jepsen-lite/values.hpp"
#include "unit/kvstore/random_requests.hpp"

namespace kvstore::differential {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;
using test::RandomRequests;

namespace {

constexpr std::int64_t kFirstLease = 7;  // RandomRequests puts keys with this one
constexpr std::uint64_t kLeases = 3;

std::int64_t some_lease(RandomRequests& random) {
  return kFirstLease + static_cast<std::int64_t>(random.below(kLeases));
}

void maybe_attach(etcdserverpb::PutRequest& put, RandomRequests& random) {
  if (!put.ignore_lease() && random.below(4) == 0) put.set_lease(some_lease(random));
}

void maybe_attach(etcdserverpb::TxnRequest& txn, RandomRequests& random) {
  for (auto* operations : {txn.mutable_success(), txn.mutable_failure()}) {
    for (auto& operation : *operations) {
      if (operation.has_request_put()) maybe_attach(*operation.mutable_request_put(), random);
      if (operation.has_request_txn()) maybe_attach(*operation.mutable_request_txn(), random);
    }
  }
}

etcdserverpb::LeaseGrantRequest grant(RandomRequests& random) {
  // None ends while the test runs.
  constexpr std::array<std::int64_t, 4> times_to_live = {3000, 5000, 9'000'000'000, 9'000'000'001};
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(some_lease(random));
  request.set_ttl(times_to_live[random.below(times_to_live.size())]);
  return request;
}

etcdserverpb::WatchCreateRequest watch(RandomRequests& random) {
  using Request = etcdserverpb::WatchCreateRequest;
  const auto range = random.range(kWindow - 1);
  Request request;
  request.set_key(range.key());
  request.set_range_end(range.range_end());
  request.set_start_revision(range.revision());
  request.set_prev_kv(random.below(2) == 0);
  if (random.below(3) == 0)
    request.add_filters(random.below(2) == 0 ? Request::NOPUT : Request::NODELETE);
  return request;
}

template <class Request>
Request of_lease(RandomRequests& random) {
  Request request;
  request.set_id(some_lease(random));
  return request;
}

Operation about_leases(RandomRequests& random) {
  switch (random.below(6)) {
    case 0:
      return {of_lease<etcdserverpb::LeaseRevokeRequest>(random)};
    case 1:
      return {of_lease<etcdserverpb::LeaseKeepAliveRequest>(random)};
    case 2: {
      auto request = of_lease<etcdserverpb::LeaseTimeToLiveRequest>(random);
      request.set_keys(random.below(4) != 0);
      return {request};
    }
    case 3:
      return {etcdserverpb::LeaseLeasesRequest()};
    default:
      return {grant(random)};
  }
}

Operation with_small_values(RandomRequests& random, Kinds kinds) {
  const auto kind = random.below(100);
  if (kind < 3) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(static_cast<std::int64_t>(random.below(kWindow + 1)));
    // Waits: a watcher from that revision on hears of a deletion in it or not, depending on how far
    // it is.
    request.set_physical(true);
    return {request};
  }
  if (kind < 13 && kinds.leases) return about_leases(random);
  if (kind < 16 && kinds.watches) return {watch(random)};
  if (kind < 40) {
    auto request = random.put();
    if (kinds.leases) maybe_attach(request, random);
    return {request};
  }
  if (kind < 50) return {random.erase()};
  if (kind < 75) {
    auto request = random.txn(kWindow - 1);
    if (kinds.leases) maybe_attach(request, random);
    return {request};
  }
  auto request = random.range(kWindow - 1);
  request.set_serializable(random.below(4) == 0);
  return {request};
}

/// Replaces each field named `value` that is set, however deep, by what `change` makes of it.
void change_values(Message& message, const std::function<std::string(const std::string&)>& change) {
  const Reflection& parts = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  parts.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_STRING && field->name() == "value")
      parts.SetString(&message, field, change(parts.GetString(message, field)));
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    if (!field->is_repeated()) change_values(*parts.MutableMessage(&message, field), change);
    for (int i = 0; field->is_repeated() && i < parts.FieldSize(message, field); ++i)
      change_values(*parts.MutableRepeatedMessage(&message, field, i), change);
  }
}

/// RandomRequests puts and compares the numbers below 30. A third of them always become the same
/// large value, so that comparisons still find equal values. Other large values are used once.
std::string maybe_enlarged(const std::string& value, RandomRequests& random) {
  using raftkit::jepsen::large_value_of;
  if (random.below(6) == 0)
    return large_value_of(static_cast<std::int64_t>(random.below(1'000'000)));
  const bool is_number = !value.empty() && value.size() <= 2;
  return is_number && std::stoi(value) % 3 == 0 ? large_value_of(std::stoi(value)) : value;
}

Operation operation(std::uint64_t seed, Kinds kinds) {
  RandomRequests random(seed);
  Operation made = with_small_values(random, kinds);
  const auto enlarge = [&](const std::string& value) { return maybe_enlarged(value, random); };
  std::visit([&](Message& request) { change_values(request, enlarge); }, made.request);
  return made;
}

using Smaller = std::vector<std::unique_ptr<Message>>;

/// Adds a copy of `message` that `change` has been applied to.
template <class Change>
void add(Smaller& all, const Message& message, const Change& change) {
  std::unique_ptr<Message> copy(message.New());
  copy->CopyFrom(message);
  change(*copy, *copy->GetReflection());
  all.push_back(std::move(copy));
}

Smaller smaller(const Message& message);

void add_without_elements(Smaller& all, const Message& message, const FieldDescriptor* field) {
  const Reflection& parts = *message.GetReflection();
  for (int i = 0; i < parts.FieldSize(message, field); ++i) {
    add(all, message, [&](Message& copy, const Reflection& its) {
      for (int next = i + 1; next < its.FieldSize(copy, field); ++next)
        its.SwapElements(&copy, field, next - 1, next);
      its.RemoveLast(&copy, field);
    });
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    for (const auto& part : smaller(parts.GetRepeatedMessage(message, field, i))) {
      add(all, message, [&](Message& copy, const Reflection& its) {
        its.MutableRepeatedMessage(&copy, field, i)->CopyFrom(*part);
      });
    }
  }
}

/// Copies with one field or element less each.
Smaller smaller(const Message& message) {
  Smaller all;
  const Reflection& parts = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  parts.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->is_repeated()) {
      add_without_elements(all, message, field);
      continue;
    }
    add(all, message, [&](Message& copy, const Reflection& its) { its.ClearField(&copy, field); });
    if (field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) continue;
    for (const auto& part : smaller(parts.GetMessage(message, field))) {
      add(all, message, [&](Message& copy, const Reflection& its) {
        its.MutableMessage(&copy, field)->CopyFrom(*part);
      });
    }
  }
  return all;
}

rc::Seq<Operation> simpler(const Operation& operation) {
  std::vector<Operation> all;
  std::visit(
      [&](const auto& request) {
        for (const auto& each : smaller(request)) {
          auto copy = request;
          copy.CopyFrom(*each);
          all.push_back({std::move(copy)});
        }
      },
      operation.request);
  return rc::seq::fromContainer(std::move(all));
}

}  // namespace

std::string Operation::text() const {
  return std::visit(
      [](const auto& message) {
        return std::string(message.GetDescriptor()->name()) + " { " + one_line(message) + " }";
      },
      request);
}

std::string one_line(const Message& message) {
  const std::unique_ptr<Message> copy(message.New());
  copy->CopyFrom(message);
  change_values(*copy, [](const std::string& value) {
    constexpr std::size_t shown_bytes = 8;
    if (value.size() <= shown_bytes) return value;
    return value.substr(0, shown_bytes) + "... (" + std::to_string(value.size()) + " bytes, hash " +
           std::to_string(std::hash<std::string>()(value)) + ")";
  });
  return copy->ShortDebugString();
}

void showValue(const Script& script, std::ostream& os) {
  os << script.operations.size() << " operations";
}

rc::Gen<Script> scripts(Kinds kinds) {
  const rc::Gen<Operation> one([kinds](const rc::Random& random, int) {
    rc::Random source = random;
    return rc::shrinkable::shrinkRecur(operation(source.next(), kinds), &simpler);
  });
  return rc::gen::map(
      rc::gen::container<std::vector<Operation>>(one),
      [](std::vector<Operation> operations) { return Script{std::move(operations)}; });
}

Operation at_revision(Operation operation, std::int64_t newest) {
  std::visit(
      [&](auto& request) {
        change_revisions(request, [&](std::int64_t revision) {
          return std::max<std::int64_t>(1, newest + 1 - kWindow + revision);
        });
      },
      operation.request);
  return operation;
}

void change_revisions(Message& message, const std::function<std::int64_t(std::int64_t)>& change) {
  const Reflection& parts = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  parts.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      const int count = field->is_repeated() ? parts.FieldSize(message, field) : 1;
      for (int i = 0; i < count; ++i) {
        change_revisions(field->is_repeated() ? *parts.MutableRepeatedMessage(&message, field, i)
                                              : *parts.MutableMessage(&message, field),
                         change);
      }
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_INT64 && !field->is_repeated() &&
               field->name().ends_with("revision")) {
      const auto value = parts.GetInt64(message, field);
      if (value > 0) parts.SetInt64(&message, field, change(value));
    }
  }
}

}  // namespace kvstore::differential
