#include "rpc/kv/scan.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <optional>
#include <string>

#include "rpc/unary_call.hpp"

namespace kvstore {

namespace {

struct ScanCost {
  std::size_t records = 0;
  std::size_t bytes = 0;
};

constexpr ScanCost kLookupCost = {128, std::size_t{256} << 10};
constexpr ScanCost kPageCost = {8192, Readers::kPageBytes};
constexpr ScanCost kSliceCost = {1024, std::size_t{256} << 10};

Readers::Kind cheapest_kind_for(const ScanCost& cost) {
  const auto fits = [&](const ScanCost& most) {
    return cost.records <= most.records && cost.bytes <= most.bytes;
  };
  if (fits(kLookupCost)) return Readers::Kind::lookup;
  return fits(kPageCost) ? Readers::Kind::page : Readers::Kind::range;
}

/// Ends an attempt, either with an error for the client or with the kind of the next one.
struct ScanEnded : std::exception {
  explicit ScanEnded(Status why) : error(std::move(why)) {}
  explicit ScanEnded(Readers::Kind kind) : next(kind) {}

  Status error;
  std::optional<Readers::Kind> next;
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
  ScanMeter(const ServiceContext& context, const Scan& scan)
      : context_(context), scan_(scan), factor_(memory_factor(*scan.call, context.readers)) {
    if (scan.kind == Readers::Kind::range) building_.emplace(context.readers);
  }

  [[nodiscard]] const ScanCost& cost() const { return cost_; }

  void visit() override {
    ++cost_.records;
    check();
  }

  void take(std::size_t more) override {
    Meter::take(more);
    cost_.bytes = std::max(cost_.bytes, bytes() * factor_);
    check();
  }

 private:
  void check() {
    using Kind = Readers::Kind;
    if (building_) {
      if (cost_.records > granted_.records || cost_.bytes > granted_.bytes) begin_slice(*building_);
      return;
    }
    // The limit on requests bounds a single key.
    if (const Kind needed = cheapest_kind_for(cost_);
        needed > scan_.kind && scan_.kind != Kind::key)
      throw ScanEnded(needed);
    if (scan_.kind == Kind::page || cost_.bytes <= Readers::kSmallBytes ||
        std::exchange(has_asked_for_room_, true))
      return;
    const bool is_too_large = context_.memory.limit_bytes && cost_.bytes > kPageCost.bytes;
    if (is_too_large || !context_.readers.has_room(scan_.call->client()))
      throw ScanEnded(Kind::page);
  }

  void begin_slice(Readers::Building& building) {
    const std::size_t most = std::min(scan_.max_bytes, context_.readers.limits().response_bytes);
    if (cost_.bytes > most) throw ScanEnded(refusal_above(most));
    granted_ = {cost_.records + kSliceCost.records, std::min(most, cost_.bytes + kSliceCost.bytes)};
    if (const auto ended =
            building.resize(granted_.bytes, [this] { return scan_.call->is_over(); }))
      throw ScanEnded(to_status(raftkit::Error(ended)));
  }

  [[nodiscard]] Status refusal_above(std::size_t most) const {
    return {StatusCode::resource_exhausted,
            "kvstore: the response needs more than " + std::to_string(most >> 20) +
                " MiB of this member's memory limit of " +
                std::to_string(context_.memory.limit_bytes.value_or(0) >> 20) +
                " MiB, so nothing was done; ask for fewer keys at a time, or raise the container's "
                "limit or --memory-limit-bytes and restart the member"};
  }

  const ServiceContext& context_;
  const Scan& scan_;
  std::size_t factor_;
  std::optional<Readers::Building> building_;
  ScanCost cost_;
  ScanCost granted_;
  bool has_asked_for_room_ = false;
};

/// Returns the kind of the next attempt, if one is needed.
std::optional<Readers::Kind> attempt_scan(const ServiceContext& context, const Scan& scan) {
  const bool is_expensive = scan.kind >= Readers::Kind::page;
  std::string prefix = is_expensive ? prefix_of(scan) : "";  // A write gives its request away.
  ScanMeter meter(context, scan);
  try {
    scan.read(meter);
  } catch (const ScanEnded& ended) {
    if (ended.next) return ended.next;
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

}  // namespace

void start_scan(const ServiceContext& context, Scan scan) {
  if (scan.hash != 0) scan.kind = std::max(scan.kind, context.scans->kind_of(scan.hash));
  const Call& call = *scan.call;
  const Readers::Kind kind = scan.kind;
  const Readers::Purpose purpose = scan.purpose;
  auto read = [&context, scan = std::move(scan)](raftkit::error_code refused) mutable {
    if (refused) return answer(scan.call, to_status(raftkit::Error(refused)));
    if (scan.call->is_over()) return answer(scan.call, Status{StatusCode::cancelled});
    if (const auto next = attempt_scan(context, scan)) {
      scan.kind = *next;
      start_scan(context, std::move(scan));
    }
  };
  context.readers.async_read(
      kind, call.client(), std::move(read), [&call] { return call.is_over(); }, purpose);
}

}  // namespace kvstore
