#include "mvcc/db/block_cache.hpp"

#include <cstdint>

namespace kvstore::mvcc {
namespace {

bool& bypasses_block_caches() {
  thread_local bool bypasses = false;
  return bypasses;
}

class BlockCache final : public leveldb::Cache {
 public:
  explicit BlockCache(std::size_t bytes) : inner_(leveldb::NewLRUCache(bytes)) {}

  Handle* Lookup(const leveldb::Slice& key) override {
    return bypasses_block_caches() ? nullptr : inner_->Lookup(key);
  }
  Handle* Insert(const leveldb::Slice& key,
                 void* value,
                 std::size_t charge,
                 void (*deleter)(const leveldb::Slice&, void*)) override {
    return inner_->Insert(key, value, charge, deleter);
  }
  void Release(Handle* handle) override { inner_->Release(handle); }
  void* Value(Handle* handle) override { return inner_->Value(handle); }
  void Erase(const leveldb::Slice& key) override { inner_->Erase(key); }
  std::uint64_t NewId() override { return inner_->NewId(); }
  [[nodiscard]] std::size_t TotalCharge() const override { return inner_->TotalCharge(); }

 private:
  std::unique_ptr<leveldb::Cache> inner_;
};

}  // namespace

std::unique_ptr<leveldb::Cache> make_block_cache(std::size_t bytes) {
  return std::make_unique<BlockCache>(bytes);
}

void bypass_block_caches_on_this_thread() {
  bypasses_block_caches() = true;
}

}  // namespace kvstore::mvcc
