#include "grpc/request_budget.hpp"

namespace kvstore::http2 {

bool RequestBudget::reserve(std::int32_t stream, std::size_t bytes) {
  if (reserved_.contains(stream)) return true;
  if (waiting_.empty() && try_reserve(stream, bytes)) return true;
  waiting_.emplace(stream, bytes);
  return false;
}

void RequestBudget::release(std::int32_t stream) {
  waiting_.erase(stream);
  if (const auto held = reserved_.extract(stream)) reserved_bytes_ -= held.mapped().first;
}

std::optional<std::int32_t> RequestBudget::admit_next() {
  if (waiting_.empty()) return std::nullopt;
  const auto [stream, bytes] = *waiting_.begin();
  if (!try_reserve(stream, bytes)) return std::nullopt;
  waiting_.erase(stream);
  return stream;
}

bool RequestBudget::try_reserve(std::int32_t stream, std::size_t bytes) {
  if (!reserved_.empty() && reserved_bytes_ + bytes > limit_bytes_) return false;
  auto memory = draw_(bytes);
  if (!memory) return false;
  reserved_.try_emplace(stream, bytes, *std::move(memory));
  reserved_bytes_ += bytes;
  return true;
}

}  // namespace kvstore::http2
