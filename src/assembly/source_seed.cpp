// Seeds that pass a snapshot source or a backup file to StateMachine::restore().
#include <vector>

#include "raftkit/backup.hpp"

#include "base/no_throw.hpp"
#include "base/session_use.hpp"
#include "config/digest.hpp"

namespace raftkit {

namespace {

constexpr std::size_t kSeedPieceBytes = std::size_t{256} << 10;

Result<std::string> restore_and_hash(SnapshotSource& source,
                                     StateMachine& state_machine,
                                     const SnapshotMeta& meta) {
  const MembershipPtr& saved_by = source.meta().membership;
  const bool is_typed = state_machine.command_versions().level_of_typed != nullptr;
  // Only raftkit's own backups name members, and nothing else can make a typed state.
  const bool is_backup = saved_by != nullptr && !saved_by->members.empty();
  if (is_backup ? base::published_typed(*saved_by, {}) == !is_typed : is_typed)
    return base::differs_in_typing(is_typed);
  if (saved_by != nullptr && base::published_sessions(*saved_by, {}) == true &&
      state_machine.clock_of_sessions() == nullptr)
    return base::differs_in_sessions(false);
  const auto sink = base::not_null(
      Errc::state_machine_failed, "StateMachine::restore", state_machine.restore(meta));
  if (!sink) return sink.error();
  std::vector<std::byte> buffer(kSeedPieceBytes);
  return config::sha256([&]() -> Result<std::span<std::byte>> {
    const auto count = source.read(buffer);
    if (!count) return count.error();
    const auto piece = std::span(buffer).first(*count);
    const auto done = piece.empty() ? (*sink)->commit() : (*sink)->write(piece);
    if (!done) return done.error();
    return piece;
  });
}

Result<std::unique_ptr<SnapshotSource>> open_for_seed(const SourceFactory& open) {
  return base::not_null(Errc::invalid_argument, "the SourceFactory", open());
}

}  // namespace

SeedFactory seed_from_source(SourceFactory open) {
  return [open = std::move(open)]() -> Result<Seed> {
    auto opened = open_for_seed(open);
    if (!opened) return std::move(opened).error();
    Seed seed;
    const EntryId last = (*opened)->meta().last;
    if (last != EntryId{}) seed.last = last;
    if (const MembershipPtr& members = (*opened)->meta().membership) seed.level = members->level;
    // A source can be read only once, so a second installation opens another one.
    const auto unread = std::make_shared<std::unique_ptr<SnapshotSource>>(*std::move(opened));
    seed.install = [open, unread](StateMachine& state_machine,
                                  const SnapshotMeta& meta) -> Result<std::string> {
      if (const auto first = std::move(*unread))
        return restore_and_hash(*first, state_machine, meta);
      const auto again = open_for_seed(open);
      if (!again) return again.error();
      return restore_and_hash(**again, state_machine, meta);
    };
    return seed;
  };
}

SeedFactory seed_from_backup(std::string path, BackupOptions options) {
  return seed_from_source(
      [path = std::move(path),
       options = std::move(options)]() -> Result<std::unique_ptr<SnapshotSource>> {
        if (const auto verified = verify_backup(path, options); !verified) return verified.error();
        return open_backup(path, options);
      });
}

}  // namespace raftkit
