#include "mvcc/alarms.hpp"

#include "mvcc/records.hpp"

namespace kvstore::mvcc {

std::string encode(const Alarms& alarms) {
  std::string out;
  for (const Alarm& alarm : alarms)
    out.append(encode_number(alarm.member))
        .append(encode_number(static_cast<std::uint64_t>(alarm.kind)));
  return out;
}

std::optional<Alarms> decode_alarms(std::string_view bytes) {
  Alarms alarms;
  for (; !bytes.empty(); bytes.remove_prefix(2 * kNumberBytes)) {
    if (bytes.size() < 2 * kNumberBytes) return std::nullopt;
    const auto member = decode_number(bytes.substr(0, kNumberBytes));
    const auto kind = decode_number(bytes.substr(kNumberBytes, kNumberBytes));
    alarms.insert({*member, static_cast<int>(*kind)});
  }
  return alarms;
}

}  // namespace kvstore::mvcc
