#include "rpc/kv/scan.hpp"

#include <algorithm>
#include <new>
#include <optional>
#include <string>
#include <vector>

#include "rpc/unary_call.hpp"

namespace kvstore {

namespace {

struct ScanCost {
  std::size_t records = 0;
  std::size_t bytes = 0;
};

constexpr ScanCost kLookupCost = {128, kLookupBytes};
constexpr ScanCost kPageCost = {8192, std::size_t{2} << 20};

Readers::Kind cheapest_kind_for(const ScanCost& cost) {
  const auto fits = [&](const ScanCost& most) {
    return cost.records <= most.records && cost.bytes <= most.bytes;
  };
  if (fits(kLookupCost)) return Readers::Kind::lookup;
  return fits(kPageCost) ? Readers::Kind::page : Readers::Kind::range;
}

/// Ends an attempt, either with an error for the client or with what the next one needs.
struct ScanEnded : std::exception {
  explicit ScanEnded(Status why) : error(std::move(why)) {}
  explicit ScanEnded(Readers::Kind kind, std::size_t bytes = 0) : next(kind), whole_bytes(bytes) {}

  Status error;
  std::optional<Readers::Kind> next;
  std::size_t whole_bytes = 0;
};

/// A later page of a prefix begins inside of it, so its end tells more than its key.
std::string prefix_of(const Scan& scan) {
  constexpr std::size_t longest = 128;
  const auto [own, other] = std::ranges::mismatch(scan.key, scan.range_end);
  const auto common = static_cast<std::size_t>(own - scan.key.begin());
  return std::string(
      scan.key.substr(0, std::min(longest, scan.range_end.empty() ? longest : common + 1)));
}

class ScanMeter final : public Meter {
 public:
  /// `whole` is what the scan has waited for, or null.
  ScanMeter(const ServiceContext& context, const Scan& scan, const platform::Reservation& whole)
      : context_(context), scan_(scan), pool_(context.readers.whole_memory()) {
    if (whole != nullptr) granted_bytes_ += whole->bytes();
  }

  [[nodiscard]] const ScanCost& cost() const { return cost_; }

  void visit() override {
    constexpr std::size_t records_of_a_slice = 1024;
    if (++cost_.records % records_of_a_slice == 0 && scan_.call->is_over())
      throw ScanEnded(Status{StatusCode::cancelled});
    check_kind();
  }

  void count(std::size_t bytes) override {
    cost_.bytes += bytes;
    check_kind();
  }

  Room room_for(std::size_t bytes) override {
    const std::size_t free = Readers::kSmallBytes - std::min(Readers::kSmallBytes, piece_bytes_);
    Room room = {std::min(bytes, free)};
    for (const std::size_t size : {bytes, std::min(bytes, 4 * Readers::kSmallBytes)}) {
      if (size <= free) break;
      if (auto held = context_.readers.room_for_piece(size, piece_bytes_)) {
        room = {size, std::move(held)};
        break;
      }
    }
    piece_bytes_ += room.bytes;
    return room;
  }

  /// Two reads can sort at a time, each with room to spare for a large value.
  [[nodiscard]] std::size_t max_sorted_bytes() const override {
    return pool_.limit_bytes() / 8 * 3;
  }

  /// More than a lookup's memory has been granted to this scan, and only changes its owner.
  platform::Reservation keep(std::size_t bytes) override {
    auto held = bytes > kLookupBytes ? pool_.take(bytes) : pool_.try_take(bytes);
    if (held == nullptr) return nullptr;
    held->on_contention([weak = scan_.cache] {
      if (const auto cache = weak.lock()) cache->on_contention();
    });
    return held;
  }

  void take(std::size_t more) override {
    Meter::take(more);
    cost_.bytes = std::max(cost_.bytes, bytes());
    check_kind();
    if (bytes() <= granted_bytes_) return;
    const std::size_t limit = pool_.limit_bytes();
    if (bytes() > limit) throw ScanEnded(refusal());
    const std::size_t step = std::max(bytes() - granted_bytes_, kLookupBytes);
    // A read that held memory while it waited for more could wait for ever, so it begins again.
    if (held_.emplace_back(pool_.try_take(step)) == nullptr)
      throw ScanEnded(scan_.kind, bytes() <= limit / 2 ? limit / 2 : limit);
    granted_bytes_ += step;
  }

 private:
  void check_kind() const {
    // The limit on requests bounds a single key.
    if (scan_.kind == Readers::Kind::key) return;
    if (const Readers::Kind needed = cheapest_kind_for(cost_); needed > scan_.kind)
      throw ScanEnded(needed);
  }

  [[nodiscard]] Status refusal() const {
    context_.memory_refusals->add(*context_.log, "a list of leases or of their keys");
    if (!context_.memory.limit_bytes) return to_status(RequestError::response_too_large);
    return {
        StatusCode::resource_exhausted,
        "kvstore: this response cannot be sent in pieces, and needs more than an eighth of this "
        "member's memory limit of " +
            std::to_string(*context_.memory.limit_bytes >> 20) +
            " MiB; raise the container's limit or --memory-limit-bytes and restart the member"};
  }

  const ServiceContext& context_;
  const Scan& scan_;
  platform::MemoryPool& pool_;
  ScanCost cost_;
  std::size_t piece_bytes_ = 0;
  std::size_t granted_bytes_ = kLookupBytes;
  std::vector<platform::Reservation> held_;
};

/// Returns what the next attempt needs, if there must be one.
std::optional<ScanEnded> attempt_scan(const ServiceContext& context,
                                      const Scan& scan,
                                      const platform::Reservation& whole) {
  const bool is_expensive = scan.kind >= Readers::Kind::page;
  std::string prefix = is_expensive ? prefix_of(scan) : "";
  ScanMeter meter(context, scan, whole);
  try {
    scan.read(meter, scan.kind);
  } catch (const ScanEnded& ended) {
    if (ended.next) return ended;
    answer(scan.call, ended.error);
  } catch (const std::bad_alloc&) {
    answer(scan.call, to_status(RequestError::response_too_large));
  }
  if (!is_expensive) return {};
  if (scan.hash != 0) context.scans->set_kind(scan.hash, cheapest_kind_for(meter.cost()));
  context.scans->add(
      {scan.call->client_info().address, scan.call->caller().user, std::move(prefix)},
      meter.cost().records);
  return {};
}

void queue_scan(const ServiceContext& context, Scan scan, platform::Reservation whole);

void await_memory(const ServiceContext& context, const Scan& scan, std::size_t bytes) {
  // Two scans that each held a part of the pool could wait for each other for ever. The end of the
  // call frees its part, so the member can go on.
  if (const auto cache = scan.cache.lock(); cache != nullptr && cache->cached_bytes() > 0) {
    return answer(
        scan.call,
        Status{StatusCode::internal,
               "kvstore: invariant violated: a response waits for memory while it holds " +
                   std::to_string(cache->cached_bytes()) +
                   " bytes; repeat the request, and report this as a bug"});
  }
  context.readers.whole_memory().async_take(
      bytes,
      [&context, scan](platform::Reservation granted) {
        queue_scan(context, scan, std::move(granted));
      },
      [&call = *scan.call] { return call.is_over(); });
}

void queue_scan(const ServiceContext& context, Scan scan, platform::Reservation whole) {
  const Call& call = *scan.call;
  const Readers::Kind kind = scan.kind;
  const auto admission =
      scan.is_accepted ? Readers::Admission::always : Readers::Admission::unless_full;
  auto read = [&context, scan = std::move(scan), whole = std::move(whole)](
                  raftkit::error_code refused) mutable {
    if (refused == raftkit::Errc::overloaded)
      context.memory_refusals->add(*context.log, "a read, whose queue is full");
    if (refused) return answer(scan.call, to_status(raftkit::Error(refused)));
    if (scan.call->is_over()) return answer(scan.call, Status{StatusCode::cancelled});
    const auto next = attempt_scan(context, scan, whole);
    if (!next) return;
    scan.kind = *next->next;
    if (next->whole_bytes == 0) return queue_scan(context, std::move(scan), std::move(whole));
    whole.reset();
    await_memory(context, scan, next->whole_bytes);
  };
  context.readers.async_read(
      kind, call.client(), std::move(read), [&call] { return call.is_over(); }, admission);
}

}  // namespace

void start_scan(const ServiceContext& context, Scan scan) {
  if (scan.hash != 0) scan.kind = std::max(scan.kind, context.scans->kind_of(scan.hash));
  queue_scan(context, std::move(scan), nullptr);
}

}  // namespace kvstore
