#include "mvcc/lease_records.hpp"

#include "mvcc/db/mix_bits.hpp"
#include "mvcc/records.hpp"

namespace kvstore::mvcc {

namespace {

std::string numbered(char table, std::int64_t number) {
  return std::string(1, table).append(encode_number(static_cast<std::uint64_t>(number)));
}

std::int64_t signed_number(std::string_view bytes, std::size_t offset) {
  return static_cast<std::int64_t>(*decode_number(bytes.substr(offset, kNumberBytes)));
}

std::string encode_pair(std::int64_t first, std::int64_t second) {
  return encode_number(static_cast<std::uint64_t>(first)) +
         encode_number(static_cast<std::uint64_t>(second));
}

}  // namespace

std::string lease_key(std::int64_t id) {
  return numbered(kLeaseTable, id);
}

std::string encode(const Lease& lease) {
  return encode_pair(lease.ttl, lease.remaining);
}

std::optional<Lease> decode_lease(std::string_view stored, std::string_view bytes) {
  if (stored.size() != 1 + kNumberBytes || bytes.size() != 2 * kNumberBytes) return std::nullopt;
  return Lease{.id = signed_number(stored, 1),
               .ttl = signed_number(bytes, 0),
               .remaining = signed_number(bytes, kNumberBytes)};
}

std::string attached_key(std::int64_t lease, std::string_view key) {
  return numbered(kAttachedTable, lease).append(key);
}

std::string encode(const Attached& attached) {
  return encode_pair(attached.mod_revision, attached.bytes);
}

std::optional<Attached> decode_attached(std::string_view stored, std::string_view bytes) {
  if (stored.size() < 1 + kNumberBytes || bytes.size() != 2 * kNumberBytes) return std::nullopt;
  return Attached{.lease = signed_number(stored, 1),
                  .key = stored.substr(1 + kNumberBytes),
                  .mod_revision = signed_number(bytes, 0),
                  .bytes = signed_number(bytes, kNumberBytes)};
}

std::string lease_sum_key(std::int64_t main) {
  return numbered(kLeaseSumTable, ~main);
}

std::uint64_t lease_hash(const Lease& lease) {
  std::uint64_t hash = 0;
  for (const std::int64_t number : {lease.id, lease.ttl, std::int64_t{0}})
    hash = mix_bits(hash ^ static_cast<std::uint64_t>(number));
  return hash;
}

}  // namespace kvstore::mvcc
