// Runs a client's read among others of its cost, which is not known in advance.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include "grpc/call.hpp"
#include "rpc/service_context.hpp"
#include "state_machine/meter.hpp"

namespace kvstore {

/// What a call keeps of Readers::whole_memory() from one of its scans to the next.
class ScanCache {
 public:
  ScanCache() = default;
  ScanCache(const ScanCache&) = delete;
  ScanCache& operator=(const ScanCache&) = delete;
  ScanCache(ScanCache&&) = delete;
  ScanCache& operator=(ScanCache&&) = delete;
  virtual ~ScanCache() = default;

  /// It must be 0 whenever the scan needs more memory. Threads: that of the scan.
  [[nodiscard]] virtual std::size_t cached_bytes() const = 0;
  /// Is called while others wait for the memory. Threads: that of the call.
  virtual void on_contention() = 0;
};

/// A read begins as the cheapest kind of Readers. If it outgrows that, its meter throws, and it
/// begins again as the next kind. A request that was expensive the last time skips these attempts.
/// It also begins again after it has waited for Readers::whole_memory(). A long read ends if its
/// client has gone.
struct Scan {
  std::shared_ptr<Call> call;
  /// Reads the store and answers the call. It must have no effect before its last use of the meter.
  /// It is told the kind of this attempt.
  std::function<void(Meter&, Readers::Kind)> read = nullptr;
  Readers::Kind kind = Readers::Kind::lookup;
  std::size_t hash = 0;  ///< It is equal for requests that cost about the same; 0 for none.
  /// The range that is named in the report of a storm. `read` keeps the strings alive.
  std::string_view key = {};
  std::string_view range_end = {};
  bool is_accepted = false;  ///< The call is under way, so a full queue does not refuse the read.
  std::weak_ptr<ScanCache> cache = {};
};

/// The memory that a lookup may take without asking.
inline constexpr std::size_t kLookupBytes = std::size_t{256} << 10;

/// Finishes the call with an error if the read cannot be completed.
void start_scan(const ServiceContext& context, Scan scan);

}  // namespace kvstore
