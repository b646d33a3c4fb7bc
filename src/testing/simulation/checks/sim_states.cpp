#include "testing/simulation/checks/sim_states.hpp"

#include <algorithm>
#include <array>

#include "testing/check.hpp"

namespace raftkit::testing {

std::unique_ptr<SnapshotSource> capture_state(StateMachine& machine, const SnapshotMeta& meta) {
  auto source = machine.capture(meta);
  if (!source) {
    fail("state machine: backups and comparisons of states need capture(), which fails: " +
         source.error().message());
  }
  require(*source != nullptr, "state machine: capture() returns null");
  return *std::move(source);
}

std::string read_content(SnapshotSource& source) {
  std::string content;
  std::array<char, 4096> buffer{};
  while (true) {
    const auto count = source.read(std::as_writable_bytes(std::span(buffer)));
    if (!count) fail("state machine: a captured state cannot be read: " + count.error().message());
    if (*count == 0) return content;
    content.append(buffer.data(), *count);
  }
}

std::string digest_of(const SimulationOptions& options,
                      StateMachine& machine,
                      const SnapshotMeta& meta) {
  return options.digest ? options.digest(machine) : read_content(*capture_state(machine, meta));
}

std::string describe_difference(const std::string& left, const std::string& right) {
  constexpr std::size_t context_bytes = 20;
  const auto common = static_cast<std::size_t>(
      std::mismatch(left.begin(), left.end(), right.begin(), right.end()).first - left.begin());
  const std::size_t from = common - std::min(common, context_bytes);
  const auto rest = [from](std::string_view text) {
    return (from > 0 ? "..." : "") + quote(Bytes::copy_of(text.substr(from)));
  };
  return rest(left) + " and " + rest(right) + " differ at byte " + std::to_string(common);
}

void SimReplay::check(const SimulationOptions& options,
                      const SimChecks& checks,
                      StateMachine& machine,
                      Index start) const {
  Index applied = start;
  auto next = checks.commands().begin();
  for (const auto& [index, seen] : observations_) {
    const SnapshotMeta meta = checks.oracle().meta_at(index);
    for (; next != checks.commands().end() && next->id.index <= index; ++next) {
      Bytes result;
      machine.apply({&*next, 1}, next->id, {&result, 1});
      applied = next->id.index;
    }
    if (applied < index) machine.apply({}, meta.last, {});
    applied = index;
    const std::string expected = seen.read ? std::string(options.read(machine, *seen.read).view())
                                           : digest_of(options, machine, meta);
    if (seen.value == expected) continue;
    fail((seen.read ? "reads: the result of read " + std::to_string(*seen.read)
                    : std::string("states: the state")) +
         " on node " + to_string(seen.node) + " at index " + to_string(index) +
         " is not what a replay of the log gives: " + describe_difference(seen.value, expected));
  }
}

}  // namespace raftkit::testing
