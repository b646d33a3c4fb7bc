#include "rocks/filters.hpp"

#include <string>
#include <utility>
#include <vector>

#include "base/no_throw.hpp"
#include "base/time_of_thread.hpp"
#include "rocks/settings.hpp"

namespace raftkit::rocks {

namespace {

const Filters*& filters_of_thread() {
  thread_local const Filters* filters = nullptr;
  return filters;
}

}  // namespace

template <class Call>
bool Filters::run(const Call& call) {
  const std::shared_lock open(gate_);
  if (owner_ == nullptr) return false;
  filters_of_thread() = this;
  base::time_of_thread() = cluster_time_;
  const auto done = base::no_throw(Errc::state_machine_failed, [&] {
    call();
    return Result<void>();
  });
  filters_of_thread() = nullptr;
  base::time_of_thread().reset();
  if (!done && !has_thrown_.exchange(true)) {
    rocksdb::Error(view_->db->GetDBOptions().info_log,
                   "a compaction filter has failed, so its rows are kept: %s",
                   done.error().message().c_str());
  }
  return done.has_value();
}

// NOLINTBEGIN(readability-function-size): RocksDB's signatures
class Filters::Filter final : public rocksdb::CompactionFilter {
 public:
  using Slice = rocksdb::Slice;

  Filter(Filters& filters, std::shared_ptr<const CompactionFilter> given)
      : filters_(filters), given_(std::move(given)) {}

  [[nodiscard]] const char* Name() const override { return "raftkit"; }

#if ROCKSDB_MAJOR >= 8
  Decision FilterV3(int level,
                    const Slice& key,
                    ValueType type,
                    const Slice* value,
                    const rocksdb::WideColumns* columns,
                    std::string* new_value,
                    std::vector<std::pair<std::string, std::string>>* new_columns,
                    std::string* skip_until) const override {
    return decide([&](const auto& given) {
      if constexpr (requires { given.SupportsFilterV4(); }) {
        return given.FilterV4(
            level, key, type, value, columns, new_value, new_columns, skip_until, nullptr);
      } else {
        return given.FilterV3(level, key, type, value, columns, new_value, new_columns, skip_until);
      }
    });
  }
#else
  Decision FilterV2(int level,
                    const Slice& key,
                    ValueType type,
                    const Slice& value,
                    std::string* new_value,
                    std::string* skip_until) const override {
    return decide([&](const auto& given) {
      return given.FilterV2(level, key, type, value, new_value, skip_until);
    });
  }
#endif
  Decision FilterBlobByKey(int level,
                           const Slice& key,
                           std::string* new_value,
                           std::string* skip_until) const override {
    return decide([&](const auto& given) {
      return given.FilterBlobByKey(level, key, new_value, skip_until);
    });
  }

 private:
  template <class Ask>
  [[nodiscard]] Decision decide(const Ask& ask) const {
    Decision decision = Decision::kKeep;
    const bool counts = filters_.run([&] { decision = ask(*given_); });
    return counts && !filters_.has_older_reads() ? decision : Decision::kKeep;
  }

  Filters& filters_;
  std::shared_ptr<const CompactionFilter> given_;
};
// NOLINTEND(readability-function-size)

/// It filters no flush, whose rows the flushed state does not have yet.
class Filters::Factory final : public rocksdb::CompactionFilterFactory {
 public:
  Factory(std::shared_ptr<Filters> filters, const rocksdb::ColumnFamilyOptions& family)
      : filters_(std::move(filters)),
        filter_(family.compaction_filter),
        factory_(family.compaction_filter_factory) {}

  [[nodiscard]] const char* Name() const override { return "raftkit"; }

  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& context) override {
    std::shared_ptr<const rocksdb::CompactionFilter> given(std::shared_ptr<void>(), filter_);
    if (given == nullptr) filters_->run([&] { given = factory_->CreateCompactionFilter(context); });
    return given == nullptr ? nullptr : std::make_unique<Filter>(*filters_, std::move(given));
  }

 private:
  std::shared_ptr<Filters> filters_;
  const rocksdb::CompactionFilter* filter_;
  std::shared_ptr<rocksdb::CompactionFilterFactory> factory_;
};

const Filters* Filters::running_for(const void* owner) {
  const Filters* const running = filters_of_thread();
  return running != nullptr && running->owner_ == owner ? running : nullptr;
}

void Filters::take_over(rocksdb::ColumnFamilyOptions& family) {
  if (!has_filter(family)) return;
  family.compaction_filter_factory = std::make_shared<Factory>(shared_from_this(), family);
  family.compaction_filter = nullptr;
}

void Filters::start(const void* owner, const RocksDbStateMachine::Database& database) {
  const std::lock_guard closed(gate_);
  owner_ = owner;
  view_ = flushed_view_of(database);
}

void Filters::stop() {
  const std::lock_guard closed(gate_);
  owner_ = nullptr;
  view_ = nullptr;
}

void Filters::on_sealed() {
  const std::lock_guard lock(mutex_);
  if (const auto ended = std::exchange(reads_, nullptr)) *ended = older_reads_;
}

void Filters::on_flushed(Index index, std::uint64_t cluster_time) {
  index_ = index.value;
  cluster_time_ = cluster_time;
}

std::shared_ptr<const void> Filters::begin_read() {
  const std::lock_guard lock(mutex_);
  if (reads_ == nullptr) reads_ = std::make_shared<std::shared_ptr<const void>>();
  return reads_;
}

}  // namespace raftkit::rocks
