// The state machine of every group: a map from words to words.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftkit/state_machine.hpp"

namespace shards {

using Words = std::vector<std::string>;

/// Returns the parts of `text` between any of the `separators`, without the empty ones.
inline Words split(std::string_view text, std::string_view separators = " ") {
  Words words;
  for (std::size_t begin = 0, end = 0; begin < text.size(); begin = end + 1) {
    end = std::min(text.find_first_of(separators, begin), text.size());
    if (end > begin) words.emplace_back(text.substr(begin, end - begin));
  }
  return words;
}

/// A key that was never written has the value "-". Commands and their results are text:
///   put KEY VALUE      ok
///   cas KEY OLD NEW    ok, or: differs VALUE
///
/// Owner: the thread that applies the group's commands.
class Map final : public raftkit::StateMachine {
 public:
  using Observer = std::function<void(const std::string& key, const std::string& value)>;

  /// The map calls `observer` for every key that a command or a snapshot sets.
  explicit Map(Observer observer = {}) : observer_(std::move(observer)) {}

  void apply(std::span<const raftkit::Command> commands,
             raftkit::EntryId /*last*/,
             std::span<raftkit::Bytes> results) override {
    for (std::size_t i = 0; i < commands.size(); ++i) {
      const Words words = split(commands[i].payload.view());
      const std::string current = get(words.at(1));
      const bool differs = words[0] == "cas" && words.at(2) != current;
      if (!differs) set(words[1], words.back());
      results[i] = raftkit::Bytes::copy_of(differs ? "differs " + current : "ok");
    }
  }

  raftkit::Result<std::unique_ptr<raftkit::SnapshotSource>> capture(
      const raftkit::SnapshotMeta& meta) override {
    std::string content;
    for (const auto& [key, value] : values_)
      content.append(key).append(" ").append(value).append(" ");
    return make_snapshot_source(meta, raftkit::Bytes::copy_of(content));
  }

  raftkit::Result<std::unique_ptr<raftkit::SnapshotSink>> restore(
      const raftkit::SnapshotMeta& /*meta*/) override {
    return raftkit::make_snapshot_sink([this](const std::string& content) {
      values_.clear();
      const Words words = split(content);
      for (std::size_t i = 0; i < words.size(); i += 2)
        set(words[i], words.at(i + 1));
      return raftkit::Result<void>();
    });
  }

  /// Only group 0 has an observer. Before version 1, that could not read the keys of leaving hosts.
  [[nodiscard]] raftkit::CommandVersions command_versions() const override {
    if (!observer_) return {};
    return {1, [](const raftkit::Bytes& command) {
              return command.view().starts_with("put leaving/") ? 1U : 0U;
            }};
  }

  [[nodiscard]] std::string get(const std::string& key) const {
    const auto found = values_.find(key);
    return found == values_.end() ? "-" : found->second;
  }

 private:
  void set(const std::string& key, const std::string& value) {
    values_[key] = value;
    if (observer_) observer_(key, value);
  }

  Observer observer_;
  std::map<std::string, std::string> values_;
};

}  // namespace shards
