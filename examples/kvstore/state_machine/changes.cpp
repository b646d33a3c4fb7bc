#include "state_machine/changes.hpp"

#include <vector>

#include "state_machine/ranges.hpp"
#include "state_machine/reads.hpp"
#include "state_machine/request_error.hpp"

namespace kvstore {

using mvcc::KeyValue;
using mvcc::KeyValueView;
using mvcc::Writer;
using raftkit::Result;

namespace {

Result<void> check_lease(const Writer& writer, const etcdserverpb::PutRequest& request) {
  if (request.lease() == 0) return {};
  const auto lease = writer.lease(request.lease());
  if (!lease) return lease.error();
  if (!*lease) return make_error(RequestError::lease_not_found);
  return {};
}

Result<void> check_kept(const Writer& writer, const etcdserverpb::PutRequest& request) {
  if (!request.ignore_value() && !request.ignore_lease()) return {};
  const auto present = writer.get(request.key());
  if (!present) return present.error();
  if (!*present) return make_error(RequestError::key_not_found);
  return {};
}

}  // namespace

Result<void> check_put(const Writer& writer, const etcdserverpb::PutRequest& request) {
  if (auto known = check_lease(writer, request); !known) return known;
  return check_kept(writer, request);
}

Result<void> check_put_in_transaction(const Writer& writer,
                                      const etcdserverpb::PutRequest& request) {
  if (auto present = check_kept(writer, request); !present) return present;
  return check_lease(writer, request);
}

Result<etcdserverpb::PutResponse> put(Writer& writer,
                                      const etcdserverpb::PutRequest& request,
                                      const Limits& limits) {
  auto previous = writer.get(request.key());
  if (!previous) return previous.error();
  const bool keeps_value = request.ignore_value() && *previous;
  const bool keeps_lease = request.ignore_lease() && *previous;
  etcdserverpb::PutResponse response;
  // The response gets a copy of its own, because watchers must not see it if it is damaged.
  if (request.prev_kv() && *previous && make_room(limits, (*previous)->view())) {
    if (auto read = load_to(writer, (*previous)->view(), *response.mutable_prev_kv()); !read)
      return read.error();
  }
  if (keeps_value && !(*previous)->view().is_loaded()) {
    if (auto read = writer.read_value(request.key(), (*previous)->ref, (*previous)->value); !read)
      return read.error();
  }
  writer.put(request.key(),
             *previous,
             keeps_value ? (*previous)->value : request.value(),
             keeps_lease ? (*previous)->info.lease : request.lease());
  response.mutable_header()->set_revision(writer.next_revision());

  return response;
}

namespace {

/// What a range deletion finds: held for as long as it is little.
class Found {
 public:
  Found(const Writer& writer,
        const etcdserverpb::DeleteRangeRequest& request,
        const Limits& limits,
        etcdserverpb::DeleteRangeResponse& response)
      : writer_(writer),
        max_held_bytes_(writer.step_bytes()),
        shows_all_(request.prev_kv()),
        limits_(limits),
        response_(response) {}

  /// Returns whether it wants to see more.
  bool add(const KeyValueView& version) {
    const std::size_t bytes = version.key.size() + version.value_size();
    held_bytes_ += bytes + sizeof(KeyValue);
    if (is_all_held()) held_.emplace_back(version);
    if (!shows_all_) return is_all_held();
    shown_bytes_ += bytes + limits_.response_key_bytes;
    if (make_room(limits_, version))
      outcome_ = load_to(writer_, version, *response_.add_prev_kvs());
    return outcome_ && !is_too_large();
  }

  [[nodiscard]] const Result<void>& outcome() const { return outcome_; }
  [[nodiscard]] bool is_too_large() const { return shown_bytes_ > limits_.response_bytes; }
  [[nodiscard]] bool is_all_held() const { return held_bytes_ <= max_held_bytes_; }
  [[nodiscard]] const std::vector<KeyValue>& held() const { return held_; }

 private:
  const Writer& writer_;
  Result<void> outcome_;
  std::size_t max_held_bytes_;
  bool shows_all_;
  const Limits& limits_;
  etcdserverpb::DeleteRangeResponse& response_;
  std::vector<KeyValue> held_;
  std::size_t held_bytes_ = 0;
  std::size_t shown_bytes_ = 0;
};

/// Returns how many keys are gone.
Result<std::int64_t> erase_many(Writer& writer, const mvcc::KeyRange& range, const Limits& limits) {
  const auto tally = writer.count(range);
  if (!tally) return tally.error();
  if (static_cast<std::size_t>(tally->bytes) > limits.deleted_bytes) {
    return make_error(RequestError::response_too_large);
  }
  if (auto erased = writer.erase(range); !erased) return erased.error();
  return tally->keys;
}

}  // namespace

Result<etcdserverpb::DeleteRangeResponse> erase(Writer& writer,
                                                const etcdserverpb::DeleteRangeRequest& request,
                                                const Limits& limits) {
  etcdserverpb::DeleteRangeResponse response;
  if (request.range_end().empty()) {
    const auto single = writer.get(request.key());
    if (!single) return single.error();
    if (*single) {
      response.set_deleted(1);
      const auto shown = request.prev_kv() && make_room(limits, (*single)->view())
                             ? load_to(writer, (*single)->view(), *response.add_prev_kvs())
                             : Result<void>();
      if (!shown) return shown.error();
      writer.erase(**single);
    }
  } else {
    const mvcc::KeyRange range = range_of(request.key(), request.range_end());
    Found found(writer, request, limits, response);
    const auto scanned =
        writer.scan(range, [&](const KeyValueView& version) { return found.add(version); });
    if (!scanned) return scanned.error();
    if (!found.outcome()) return found.outcome().error();
    if (found.is_too_large()) return make_error(RequestError::response_too_large);
    if (found.is_all_held()) {
      for (const KeyValue& each : found.held())
        writer.erase(each);
      response.set_deleted(static_cast<std::int64_t>(found.held().size()));
    } else {
      const auto deleted = erase_many(writer, range, limits);
      if (!deleted) return deleted.error();
      response.set_deleted(*deleted);
    }
  }
  response.mutable_header()->set_revision(writer.read_revision());
  return response;
}

}  // namespace kvstore
