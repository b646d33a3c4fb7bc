// A typed machine whose commands read what earlier commands of their bundle have written.
#pragma once

#include "raftkit/typed.hpp"

#include "base/envelope.hpp"

namespace raftkit::test {

/// A command that is applied twice changes the count in its row, and so a later answer.
struct BundledCommands {
  struct Change {
    static constexpr int kNumber = 1;
    using Answer = std::size_t;

    std::uint64_t verb = 0;
    std::uint64_t key = 0;
    bool reads = true;
  };
  using Requests = std::variant<Change>;

  static std::size_t apply(const Change& change, Database& db) {
    const std::string key = std::to_string(change.key);
    if (change.verb % 4 == 0) db.erase(key);
    if (change.verb % 4 == 1) db.put(key, std::string(change.verb, '.'));
    if (!change.reads) return 0;
    if (change.verb % 4 > 1) db.put(key, db.get<std::string>(key).value_or("") + "+");
    std::string seen = std::to_string(db.next_number());
    ScanRange range{.prefix = std::string_view(key).substr(0, 1), .limit = change.verb % 20};
    if (change.verb % 3 == 0) range.after = key;
    for (const auto& [found, value] : db.scan<std::string>(range))
      seen.append(found).append(value);
    return std::hash<std::string>()(seen);
  }

  /// Returns the payload of an entry with all `changes`.
  static Bytes bundle_of(const std::vector<Change>& changes) {
    std::vector<std::string> bodies;
    for (FieldLevel level; const Change& change : changes)
      bodies.push_back(Codec<Change>::encode(change, level));
    std::vector<base::Item> items;
    for (const std::string& body : bodies)
      items.push_back({.number = Change::kNumber, .body = body});
    return base::envelope_of(items);
  }
};

}  // namespace raftkit::test
