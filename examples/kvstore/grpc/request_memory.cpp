#include "grpc/request_memory.hpp"

#include <boost/asio/post.hpp>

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
  const bool is_covered = account_->counted_requests++ == 0 && account_->is_known &&
                          account_->is_connection && bytes <= kUnaskedBytes + small_bytes;
  return bytes_ <= before || others == 0 || is_covered || others + bytes_ <= pool_->limit_bytes;
}

void HeldMemory::release() {
  if (bytes_ == 0) return;
  pool_->used_bytes -= std::exchange(bytes_, 0);
  --account_->counted_requests;
}

Status HeldMemory::refuse() const {
  account_->memory->on_refusal();
  return {
      StatusCode::resource_exhausted,
      account_->is_known
          ? "etcdserver: too many requests"
          : "kvstore: the requests of clients without a login use too much memory; log in first"};
}

platform::Reservation MemoryTurn::take(std::size_t bytes, std::function<void()> on_turn) {
  if (state_ == nullptr) state_ = std::make_shared<State>();
  if (auto granted = std::move(state_->granted)) {
    granted->resize(bytes);  // The request that has asked may have been cancelled.
    return granted;
  }
  if (state_->on_turn) return nullptr;
  if (auto free = pool_->try_take(bytes)) return free;
  state_->on_turn = std::move(on_turn);
  pool_->async_take(
      bytes,
      [weak = std::weak_ptr(state_), executor = executor_](platform::Reservation granted) {
        if (weak.expired()) return;
        boost::asio::post(executor, [weak, granted = std::move(granted)]() mutable {
          const auto state = weak.lock();
          if (state == nullptr) return;
          state->granted = std::move(granted);
          std::exchange(state->on_turn, nullptr)();
          state->granted.reset();
        });
      },
      [weak = std::weak_ptr(state_)] { return weak.expired(); });
  return nullptr;
}

}  // namespace kvstore
