#include "raftkit/stored_sessions.hpp"

#include "sessions/stored_table.hpp"

namespace raftkit {

class StoredSessions::Impl final : public sessions::StoredTable {
 public:
  using StoredTable::StoredTable;
};

StoredSessions::StoredSessions(std::shared_ptr<ClusterClock> clock)
    : impl_(std::make_unique<Impl>(std::move(clock))) {}

StoredSessions::StoredSessions(StoredSessions&&) noexcept = default;
StoredSessions& StoredSessions::operator=(StoredSessions&&) noexcept = default;
StoredSessions::~StoredSessions() = default;

Result<void> StoredSessions::load(Index applied, const Next& next) {
  return impl_->load(applied, next);
}

SessionRecords StoredSessions::apply(std::span<const Command> commands,
                                     std::span<Bytes> results,
                                     const std::function<Bytes(const Command&)>& carry_out) {
  for (std::size_t i = 0; i < commands.size(); ++i)
    results[i] = impl_->apply(commands[i], carry_out).answer;
  impl_->tell_clock();
  SessionRecords records = impl_->changes();
  impl_->on_stored();
  return records;
}

}  // namespace raftkit
