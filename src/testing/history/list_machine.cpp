#include "testing/history/list_machine.hpp"

#include <cstring>
#include <stdexcept>

#include "base/records.hpp"

namespace raftkit::testing {

namespace {

constexpr std::size_t kCommandBytes = 9;
constexpr std::uint64_t kFirstTimedNumber = std::uint64_t{1} << 50U;

void put(std::byte* to, std::uint64_t number) {
  std::memcpy(to, &number, sizeof number);
}

std::uint64_t get(const std::byte* from) {
  std::uint64_t number = 0;
  std::memcpy(&number, from, sizeof number);
  return number;
}

}  // namespace

Bytes ListCommand::encode(std::size_t padding) const {
  return Bytes::build(kCommandBytes + padding, [this](std::span<std::byte> bytes) {
    std::fill(bytes.begin(), bytes.end(), std::byte{0});
    bytes[0] = std::byte{key};
    put(&bytes[1], number);
  });
}

std::optional<ListCommand> ListCommand::decode(const Bytes& payload) {
  if (payload.size() < kCommandBytes) return std::nullopt;
  const auto key = std::to_integer<std::uint8_t>(payload.data()[0]);
  if (key >= kLists) return std::nullopt;
  return ListCommand{key, get(payload.data() + 1)};
}

Bytes encode(const ListValue& value) {
  return Bytes::build(2 * sizeof value.length, [&](std::span<std::byte> bytes) {
    put(&bytes[0], value.length);
    put(&bytes[sizeof value.length], value.hash);
  });
}

std::optional<ListValue> decode_list_value(const Bytes& bytes) {
  ListValue value;
  if (bytes.size() != 2 * sizeof value.length) return std::nullopt;
  value.length = get(bytes.data());
  value.hash = get(bytes.data() + sizeof value.length);
  return value;
}

ListMachine::ListMachine(Disk* disk, std::uint64_t seed, bool has_digest)
    : disk_(disk), random_(seed), has_digest_(has_digest) {
  if (disk_ != nullptr) state_ = disk_->durable;
}

StateMachineKind ListMachine::kind() const {
  return disk_ != nullptr ? StateMachineKind::on_disk : StateMachineKind::in_memory;
}

Result<Index> ListMachine::applied_index() {
  if (state_.is_spoiled && random_.below(2) == 0) return Errc::damaged;
  return state_.applied;
}

void ListMachine::spoil() {
  state_.is_spoiled = true;
  if (disk_ != nullptr) disk_->durable = state_;
}

void ListMachine::diverge() {
  state_.deviation = random_.next();
  if (disk_ != nullptr) disk_->durable = state_;
}

void ListMachine::apply(std::span<const Command> commands, EntryId last, std::span<Bytes> results) {
  if (is_failing_) throw std::runtime_error(kInjectedFault);
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const auto command = ListCommand::decode(commands[i].payload);
    if (!command) continue;
    if (state_.is_spoiled && random_.below(3) == 0) throw StateDamaged("a spoiled list");
    ListValue& list = state_.lists[command->key];
    list.append(command->number);
    results[i] = encode(std::exchange(rewords_, false) ? ListValue{} : list);
    if (has_timer_) review_deadline(*command, commands[i].cluster_time);
  }
  state_.applied = last.index;
  // As a store that writes its buffer out whenever it likes.
  if (disk_ != nullptr && random_.below(4) == 0) disk_->durable = state_;
}

/// Every second timed command sets another deadline, so the timer ends soon after the clients.
void ListMachine::review_deadline(const ListCommand& command, std::uint64_t time) {
  constexpr std::uint64_t longest_wait = 6'000;
  const std::uint64_t hash = state_.lists.at(command.key).hash;
  const std::uint64_t next = time + 1 + hash / 2 % longest_wait;
  if (command.number >= kFirstTimedNumber) {
    if (state_.deadline == 0 || time < state_.deadline)
      throw std::runtime_error("timers: a timed command comes before its deadline");
    state_.deadline = hash % 2 == 0 ? next : 0;
  } else if (command.key != kSpareList && (state_.deadline == 0 || next < state_.deadline)) {
    state_.deadline = next;
  }
}

std::optional<TimedCommand> ListMachine::next_timed_command() const {
  if (state_.deadline == 0) return std::nullopt;
  const ListCommand command{kSpareList, kFirstTimedNumber + state_.lists[kSpareList].length};
  return TimedCommand{state_.deadline, command.encode(0)};
}

void ListMachine::async_sync(std::function<void(Result<Index>)> done) {
  if (disk_ == nullptr) return done(Errc::not_supported);
  disk_->durable = state_;
  done(state_.applied);
}

Result<std::unique_ptr<SnapshotSource>> ListMachine::capture(const SnapshotMeta& meta) {
  if (state_.is_spoiled) return Errc::damaged;
  return make_snapshot_source(meta,
                              Bytes::build(snapshot_bytes(), [this](std::span<std::byte> bytes) {
                                std::fill(bytes.begin(), bytes.end(), std::byte{0});
                                std::memcpy(bytes.data(), state_.lists.data(), sizeof state_.lists);
                                if (has_digest_) put(&bytes[sizeof state_.lists], state_.deviation);
                                if (has_timer_) put(&bytes[deadline_offset()], state_.deadline);
                              }));
}

Result<std::unique_ptr<SnapshotSink>> ListMachine::restore(const SnapshotMeta& meta) {
  return make_snapshot_sink([this, index = meta.last.index](std::string content) -> Result<void> {
    if (restore_faults_ != nullptr && *restore_faults_ > 0)
      throw std::runtime_error(kInjectedFault);
    if (content.size() != snapshot_bytes()) return Errc::corrupt_data;
    std::memcpy(state_.lists.data(), content.data(), sizeof state_.lists);
    if (has_digest_)
      std::memcpy(&state_.deviation, &content[sizeof state_.lists], sizeof state_.deviation);
    if (has_timer_)
      std::memcpy(&state_.deadline, &content[deadline_offset()], sizeof state_.deadline);
    state_.is_spoiled = false;
    state_.applied = index;
    if (disk_ != nullptr) disk_->durable = state_;
    return {};
  });
}

Result<Bytes> ListMachine::answer_query(const Bytes& query) const {
  const ListValue& list = state_.lists.at(std::to_integer<std::size_t>(query.data()[0]));
  if (query.size() > 1) return encode(list);
  return base::encode_record(ListAnswer{state_.applied, encode(list)});
}

}  // namespace raftkit::testing
