#include "auth/credentials/token_table.hpp"

#include <algorithm>
#include <utility>

#include "auth/credentials/mac.hpp"

namespace kvstore::auth {

namespace {

bool is_current(const ParsedToken& token, TokenTime now) {
  return token.not_before <= now && now < token.expires;
}

}  // namespace

std::optional<CheckedToken> TokenTable::use(const TokenParts& token,
                                            std::string_view secret,
                                            TokenTime now) {
  const std::lock_guard lock(mutex_);
  adopt(secret);
  const auto found = by_signed_part_.find(token.signed_part);
  if (found == by_signed_part_.end()) return std::nullopt;
  const auto entry = found->second;
  if (!equals_in_constant_time(entry->signature, token.signature)) return std::nullopt;
  if (!is_current(entry->parsed, now)) return CheckedToken{CheckedToken::Outcome::expired};
  renew(entry, now);
  return entry->parsed.checked;
}

CheckedToken TokenTable::add(const TokenParts& token,
                             ParsedToken parsed,
                             std::string_view secret,
                             TokenTime now) {
  if (!is_current(parsed, now)) return {CheckedToken::Outcome::expired};
  CheckedToken checked = parsed.checked;
  Entry added{std::string(token.signed_part), std::string(token.signature), std::move(parsed)};

  const std::lock_guard lock(mutex_);
  adopt(secret);
  // Another thread has added the token meanwhile, or the signed part has a second valid signature.
  if (by_signed_part_.contains(token.signed_part)) return checked;
  while (!entries_.empty() &&
         (entries_.size() >= limits_.entries || bytes_ + added.bytes() > limits_.bytes))
    evict_one(now);
  const auto entry = entries_.insert(entries_.end(), std::move(added));
  renew(entry, now);
  by_signed_part_.emplace(entry->signed_part, entry);
  entry->expiry = by_expiry_.emplace(entry->parsed.expires, entry);
  bytes_ += entry->bytes();
  return checked;
}

void TokenTable::adopt(std::string_view secret) {
  if (secret == secret_) return;
  secret_ = secret;
  by_signed_part_.clear();
  by_expiry_.clear();
  entries_.clear();
  bytes_ = 0;
}

void TokenTable::renew(Entries::iterator entry, TokenTime now) {
  entry->parsed.expires = std::max(entry->parsed.expires, expiry_after(now, renewal_));
  entries_.splice(entries_.end(), entries_, entry);
}

void TokenTable::evict_one(TokenTime now) {
  while (by_expiry_.begin()->first <= now) {
    const auto entry = by_expiry_.begin()->second;
    if (entry->parsed.expires <= now) {
      erase(entry);
      return;
    }
    by_expiry_.erase(entry->expiry);
    entry->expiry = by_expiry_.emplace(entry->parsed.expires, entry);
  }
  erase(entries_.begin());
}

void TokenTable::erase(Entries::iterator entry) {
  bytes_ -= entry->bytes();
  by_signed_part_.erase(entry->signed_part);
  by_expiry_.erase(entry->expiry);
  entries_.erase(entry);
}

}  // namespace kvstore::auth
