// A bounded cache of verified tokens, which also records the last use of each.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "auth/credentials/claims.hpp"
#include "auth/credentials/token_format.hpp"

namespace kvstore::auth {

/// A full table evicts expired tokens first, and then the least recently used ones. An evicted
/// token loses its renewals. Every call names the secret that signs the tokens, and a different
/// secret empties the table. Thread-safe.
class TokenTable {
 public:
  struct Limits {
    std::size_t entries = 65536;
    std::size_t bytes = std::size_t{16} << 20;  ///< Counts the tokens and their user names.
  };

  /// Each use keeps a token valid for at least `renewal`, which is zero if use does not renew.
  TokenTable(std::chrono::nanoseconds renewal, Limits limits)
      : renewal_(renewal), limits_(limits) {}

  /// Judges and renews a token that is in the table. Returns nothing for any other token.
  [[nodiscard]] std::optional<CheckedToken> use(const TokenParts& token,
                                                std::string_view secret,
                                                TokenTime now);
  /// Judges a token whose signature is verified. If it is valid now, the table stores and renews
  /// it.
  [[nodiscard]] CheckedToken add(const TokenParts& token,
                                 ParsedToken parsed,
                                 std::string_view secret,
                                 TokenTime now);

 private:
  struct Entry;
  using Entries = std::list<Entry>;
  using ExpiryIndex = std::multimap<TokenTime, Entries::iterator>;

  struct Entry {
    std::string signed_part;
    std::string signature;
    ParsedToken parsed;
    ExpiryIndex::iterator expiry = {};

    [[nodiscard]] std::size_t bytes() const {
      return signed_part.size() + signature.size() + parsed.checked.claims.user.size();
    }
  };

  void adopt(std::string_view secret);
  void renew(Entries::iterator entry, TokenTime now);
  void evict_one(TokenTime now);
  void erase(Entries::iterator entry);

  const std::chrono::nanoseconds renewal_;
  const Limits limits_;

  std::mutex mutex_;  ///< Guards all members below. No cryptography runs while it is held.
  std::string secret_;
  Entries entries_;  ///< The least recently used entry is first.
  /// The key omits the signature, because a lookup does not compare keys in constant time.
  std::unordered_map<std::string_view, Entries::iterator> by_signed_part_;
  /// A renewal does not update this index, so an entry may expire later than its key says.
  ExpiryIndex by_expiry_;
  std::size_t bytes_ = 0;
};

}  // namespace kvstore::auth
