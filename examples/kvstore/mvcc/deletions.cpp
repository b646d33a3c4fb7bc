#include "mvcc/deletions.hpp"

#include <algorithm>

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

namespace {

/// Takes numbers and texts from the front of `bytes`; what is missing makes it fail for good.
class Fields {
 public:
  explicit Fields(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool is_whole() const { return is_whole_; }
  [[nodiscard]] bool has_more() const { return is_whole_ && !rest_.empty(); }

  std::uint64_t number() { return decode_number(take(kNumberBytes)).value_or(0); }
  std::string text() { return std::string(take(number())); }

 private:
  std::string_view take(std::uint64_t count) {
    is_whole_ = is_whole_ && count <= rest_.size();
    if (!is_whole_) return {};
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }

  std::string_view rest_;
  bool is_whole_ = true;
};

/// What the text after it is. On disk: never reuse a value.
enum class End : std::uint8_t { none = 0, at_key = 1, of_lease = 2 };

void append_text(std::string& out, std::string_view text) {
  out.append(encode_number(text.size())).append(text);
}

}  // namespace

const Deletion* find_deletion(const Deletions& deletions, const KeyValueView& stored) {
  // The first after the version: what was written later has taken its place.
  const auto found = std::find_if(deletions.begin(), deletions.end(), [&](const Deletion& each) {
    return each.revision > stored.info.mod_revision &&
           (each.lease == 0 || each.lease == stored.info.lease) &&
           each.range().contains(stored.key);
  });
  return found == deletions.end() ? nullptr : &*found;
}

std::optional<Records> records_of_ended(Deletions& deletions,
                                        const KeyValueView& ended,
                                        std::int64_t compacted) {
  const Deletion* found = find_deletion(deletions, ended);
  if (found == nullptr || found->revision < compacted) return std::nullopt;
  Deletion& deletion = deletions[static_cast<std::size_t>(found - deletions.data())];
  Records records;
  Change change = {Change::Kind::erase, 0, ended.key};
  if (deletion.revision > compacted) {
    change.previous = ended.info.mod_revision;
    auto& version = records.emplace_back(history_key(ended.key, change.previous), "");
    encode({ended.info, deletion.revision, ended.value, ended.ref}, version.second);
  }
  auto& record = records.emplace_back(change_key(deletion.revision, deletion.next_change++), "");
  encode(change, record.second);
  return records;
}

std::string encode(const Deletions& deletions) {
  std::string out;
  for (const Deletion& each : deletions) {
    out.append(encode_number(static_cast<std::uint64_t>(each.revision)));
    out.append(encode_number(each.next_change));
    append_text(out, each.begin);
    const End end = each.lease != 0 ? End::of_lease : each.end ? End::at_key : End::none;
    out.append(encode_number(static_cast<std::uint64_t>(end)));
    append_text(out,
                end == End::of_lease ? encode_number(static_cast<std::uint64_t>(each.lease))
                                     : each.end.value_or(""));
  }
  return out;
}

std::optional<Deletions> decode_deletions(std::string_view bytes) {
  Deletions deletions;
  Fields fields(bytes);
  while (fields.has_more()) {
    Deletion each;
    each.revision = static_cast<std::int64_t>(fields.number());
    each.next_change = static_cast<std::uint32_t>(fields.number());
    each.begin = fields.text();
    const auto kind = static_cast<End>(fields.number());
    std::string end = fields.text();
    if (kind == End::of_lease) {
      each.lease = static_cast<std::int64_t>(decode_number(end).value_or(0));
    } else if (kind == End::at_key) {
      each.end = std::move(end);
    }
    deletions.push_back(std::move(each));
  }
  if (!fields.is_whole()) return std::nullopt;
  return deletions;
}

}  // namespace kvstore::mvcc
