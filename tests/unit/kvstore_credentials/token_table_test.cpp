#include "auth/credentials/token_table.hpp"

#include <string>

#include <catch2/catch.hpp>

#include "fixtures.hpp"

namespace kvstore::auth::test {

namespace {

/// A table of tokens whose signed part is one letter. Times count from kLogin.
class LetterTable {
 public:
  LetterTable(std::chrono::seconds renewal, TokenTable::Limits limits) : table_(renewal, limits) {}

  /// The entry takes two bytes more than the user name.
  Outcome add(char letter,
              std::chrono::seconds now,
              std::chrono::seconds expires,
              const std::string& user = "u") {
    const ParsedToken parsed{.checked = {Outcome::valid, {user, 1}}, .expires = kLogin + expires};
    return table_.add({{&letter, 1}, "s"}, parsed, "secret", kLogin + now).outcome;
  }
  bool use(char letter, std::chrono::seconds now, const std::string& secret = "secret") {
    return table_.use({{&letter, 1}, "s"}, secret, kLogin + now).has_value();
  }
  std::string letters() {
    std::string found;
    for (const char letter : {'a', 'b', 'c', 'd'})
      if (use(letter, 0s)) found += letter;
    return found;
  }

 private:
  TokenTable table_;
};

}  // namespace

TEST_CASE("A full token table evicts the least recently used token", "[credentials]") {
  LetterTable table(0s, {.entries = 2});
  table.add('a', 0s, 100s);
  table.add('b', 1s, 200s);
  table.use('a', 2s);
  table.add('c', 3s, 100s);
  CHECK(table.letters() == "ac");
}

TEST_CASE("A full token table evicts an expired token before an older one", "[credentials]") {
  LetterTable table(0s, {.entries = 2});
  table.add('a', 0s, 100s);
  table.add('b', 1s, 5s);
  table.add('c', 5s, 100s);
  CHECK(table.letters() == "ac");
}

TEST_CASE("A renewed token is not evicted at its original expiry", "[credentials]") {
  LetterTable table(10s, {.entries = 3});
  table.add('a', 0s, 100s);
  table.add('b', 0s, 10s);
  table.add('c', 1s, 11s);
  table.use('b', 9s);
  table.add('d', 12s, 100s);
  CHECK(table.letters() == "abd");
}

TEST_CASE("A token table evicts as many tokens as its limit of bytes requires", "[credentials]") {
  LetterTable table(0s, {.bytes = 9});
  for (const char letter : {'a', 'b', 'c'})
    table.add(letter, 0s, 100s);
  REQUIRE(table.letters() == "abc");
  table.add('d', 0s, 100s, "long");
  CHECK(table.letters() == "cd");
}

TEST_CASE("An expired or repeated token takes no room in a token table", "[credentials]") {
  LetterTable table(10s, {.entries = 2});
  table.add('a', 0s, 100s);
  table.add('b', 0s, 100s);
  CHECK(table.add('b', 0s, 100s) == Outcome::valid);
  CHECK(table.add('c', 5s, 5s) == Outcome::expired);
  CHECK(table.letters() == "ab");
}

TEST_CASE("A new secret empties a token table", "[credentials]") {
  LetterTable table(0s, {.bytes = 6});
  table.add('a', 0s, 100s);
  CHECK_FALSE(table.use('a', 0s, "another"));
  table.add('b', 0s, 100s);
  table.add('c', 0s, 100s);
  CHECK(table.letters() == "bc");
}

}  // namespace kvstore::auth::test
