#include "grpc/request_memory.hpp"

namespace kvstore {

bool HeldMemory::resize(std::size_t bytes) {
  constexpr std::size_t small_bytes = std::size_t{4} << 10;
  constexpr std::size_t bytes_of_a_call = std::size_t{2} << 10;
  constexpr int few_requests = 18;  // including two references of the connection
  const std::size_t before = bytes_;
  release();
  if (bytes <= small_bytes && (account_->is_known || account_.use_count() <= few_requests))
    return true;
  pool_ = account_->is_known ? &account_->memory->of_known : &account_->memory->of_strangers;
  bytes_ = bytes + bytes_of_a_call;
  const std::size_t others = pool_->used_bytes.fetch_add(bytes_);
  return bytes_ <= before || others == 0 || others + bytes_ <= pool_->limit_bytes;
}

void HeldMemory::release() {
  if (bytes_ > 0) pool_->used_bytes -= std::exchange(bytes_, 0);
}

Status HeldMemory::refusal() const {
  return {
      StatusCode::resource_exhausted,
      account_->is_known
          ? "etcdserver: too many requests"
          : "kvstore: the requests of clients without a login use too much memory; log in first"};
}

}  // namespace kvstore
