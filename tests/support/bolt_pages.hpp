// Pages of a bbolt file, made by hand so that a test knows where each byte lies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace kvstore::test::bolt_pages {

inline constexpr std::size_t kPage = 512;

using Pairs = std::vector<std::pair<std::string, std::string>>;

[[nodiscard]] inline std::string little(std::uint64_t number, std::size_t bytes) {
  std::string out;
  for (std::size_t i = 0; i < bytes; ++i)
    out.push_back(static_cast<char>(number >> (8 * i)));
  return out;
}

/// Fills whole pages.
[[nodiscard]] inline std::string padded(std::string bytes) {
  bytes.resize((bytes.size() + kPage - 1) / kPage * kPage);
  return bytes;
}

[[nodiscard]] inline std::string page_of(std::uint64_t id,
                                         std::uint16_t flags,
                                         std::size_t count,
                                         const std::string& body) {
  return little(id, 8) + little(flags, 2) + little(count, 2) +
         little((15 + body.size()) / kPage, 4) + body;
}

struct MetaPage {
  std::uint64_t root = 0;
  std::uint64_t page_count = 0;
  std::uint64_t transaction = 0;
  std::uint32_t version = 2;
};

[[nodiscard]] inline std::string meta(std::uint64_t id, const MetaPage& values) {
  const std::string body = little(0xED0CDAED, 4) + little(values.version, 4) + little(kPage, 4) +
                           little(0, 4) + little(values.root, 8) + little(0, 8) +
                           std::string(8, '\xff') + little(values.page_count, 8) +
                           little(values.transaction, 8);
  std::uint64_t fnv = 14695981039346656037U;
  for (const char byte : body)
    fnv = (fnv ^ static_cast<unsigned char>(byte)) * 1099511628211U;
  return padded(page_of(id, 4, 0, body + little(fnv, 8)));
}

/// Not padded, so that it can also be inline. `flags` is 1 if the values are buckets.
[[nodiscard]] inline std::string leaf(std::uint64_t id, const Pairs& pairs, unsigned flags = 0) {
  std::string table;
  std::string data;
  for (const auto& [key, value] : pairs) {
    table += little(flags, 4) + little(16 * pairs.size() - table.size() + data.size(), 4) +
             little(key.size(), 4) + little(value.size(), 4);
    data.append(key).append(value);
  }
  return page_of(id, 2, pairs.size(), table + data);
}

[[nodiscard]] inline std::string branch(
    std::uint64_t id, const std::vector<std::pair<std::string, std::uint64_t>>& children) {
  std::string table;
  std::string data;
  for (const auto& [key, child] : children) {
    table += little(16 * children.size() - table.size() + data.size(), 4) + little(key.size(), 4) +
             little(child, 8);
    data += key;
  }
  return page_of(id, 1, children.size(), table + data);
}

[[nodiscard]] inline std::string bucket_at(std::uint64_t root) {
  return little(root, 8) + little(0, 8);
}
[[nodiscard]] inline std::string inline_bucket(const Pairs& pairs) {
  return bucket_at(0) + leaf(0, pairs);
}

/// `pages` begin with page 2, which is the root.
[[nodiscard]] inline std::string file_of(const std::vector<std::string>& pages) {
  std::string data;
  for (const std::string& page : pages)
    data += padded(page);
  const std::uint64_t count = 2 + data.size() / kPage;
  return meta(0, {2, count, 0}) + meta(1, {2, count, 1}) + data;
}

/// The bucket "small" is inline. The bucket "tree" has the branch 3 and the leaves 4 and 5, of
/// which the second has one overflow page.
[[nodiscard]] inline std::string sample_file() {
  return file_of({leaf(2, {{"small", inline_bucket({{"x", "1"}})}, {"tree", bucket_at(3)}}, 1),
                  branch(3, {{"a", 4}, {"c", 5}}),
                  leaf(4, {{"a", "1"}, {"b", ""}}),
                  leaf(5, {{"c", std::string(kPage, 'v')}})});
}

}  // namespace kvstore::test::bolt_pages
