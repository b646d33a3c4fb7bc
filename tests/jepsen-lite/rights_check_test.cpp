#include "jepsen-lite/rights_check.hpp"

#include <catch2/catch.hpp>

namespace raftkit::jepsen::rights {
namespace {

/// The rights are certainly granted from 20 to 100, revoked from 120 to 200, and granted from 220.
History revoked_and_granted_again(ChangeKind revocation = ChangeKind::revoke_role) {
  History history;
  history.user = "alice";
  history.changes = {{ChangeKind::grant, Time(10), Time(20)},
                     {revocation, Time(100), Time(120)},
                     {ChangeKind::grant, Time(200), Time(220)}};
  return history;
}

std::size_t violations_with(History history, const Request& request) {
  history.requests.push_back(request);
  return check({history}).violations.size();
}

std::size_t violations_with(History history, const Sighting& sighting) {
  history.sightings.push_back(sighting);
  return check({history}).violations.size();
}

/// Correct histories with all the evidence that a run needs.
std::vector<History> convincing_histories() {
  std::vector<History> histories;
  for (const ChangeKind revocation : kRevocations) {
    History history = revoked_and_granted_again(revocation);
    history.writes = {Time(130)};
    for (const RequestKind kind : kOrderedRequests) {
      history.requests.push_back({kind, Time(30), Time(40), Answer::succeeded});
      history.requests.push_back({kind, Time(130), Time(140), Answer::denied});
    }
    for (const auto source : {RequestKind::watch, RequestKind::get, RequestKind::serializable_get})
      history.sightings.insert(history.sightings.end(), 3, {source, Time(30), Time(40)});
    histories.push_back(history);
  }
  return histories;
}

std::vector<std::string> missing_in(const std::vector<History>& histories) {
  return missing_evidence(check(histories).evidence);
}

TEST_CASE("A request that begins after an acknowledged revocation must not succeed") {
  const auto revocation = GENERATE(from_range(kRevocations));
  const auto kind = GENERATE(from_range(kOrderedRequests));
  const History history = revoked_and_granted_again(revocation);

  CHECK(violations_with(history, Request{kind, Time(121), Time(199), Answer::succeeded}) == 1);
  CHECK(violations_with(history, Request{kind, Time(121), Time(199), Answer::denied}) == 0);
}

TEST_CASE("A request between an acknowledged grant and the next revocation must not be denied") {
  const auto kind = GENERATE(from_range(kOrderedRequests));
  const History history = revoked_and_granted_again();

  CHECK(violations_with(history, Request{kind, Time(21), Time(99), Answer::denied}) == 1);
  CHECK(violations_with(history, Request{kind, Time(221), Time(9000), Answer::denied}) == 1);
  CHECK(violations_with(history, Request{kind, Time(21), Time(99), Answer::succeeded}) == 0);
}

TEST_CASE("A request that overlaps a change may succeed or be denied") {
  const auto answer = GENERATE(Answer::succeeded, Answer::denied);
  const auto begin = GENERATE(Time(15), Time(95), Time(115), Time(195));

  const Request request{RequestKind::put, begin, begin + Time(10), answer};
  CHECK(violations_with(revoked_and_granted_again(), request) == 0);
}

TEST_CASE("After a change with an unknown outcome a request may succeed or be denied") {
  const auto answer = GENERATE(Answer::succeeded, Answer::denied);
  History history = revoked_and_granted_again();
  history.changes.resize(GENERATE(2U, 3U));
  history.changes.back().acknowledged.reset();

  CHECK(violations_with(history, Request{RequestKind::put, Time(300), Time(310), answer}) == 0);
}

TEST_CASE("A serializable get may be judged by older rights") {
  const History history = revoked_and_granted_again();
  const auto kind = RequestKind::serializable_get;

  CHECK(violations_with(history, Request{kind, Time(130), Time(140), Answer::succeeded}) == 0);
  CHECK(violations_with(history, Request{kind, Time(30), Time(40), Answer::denied}) == 0);
}

TEST_CASE("No watcher or read may see a value that was written after the revocation") {
  const auto revocation = GENERATE(from_range(kRevocations));
  const auto source = GENERATE(
      RequestKind::watch, RequestKind::get, RequestKind::txn, RequestKind::serializable_get);
  const History history = revoked_and_granted_again(revocation);

  CHECK(violations_with(history, Sighting{source, Time(121), Time(199)}) == 1);
  CHECK(violations_with(history, Sighting{source, Time(119), Time(199)}) == 0);
}

TEST_CASE("Only a new grant reveals a value that was written after the revocation") {
  History history = revoked_and_granted_again();
  const Sighting late{RequestKind::watch, Time(130), Time(9000)};
  CHECK(violations_with(history, late) == 0);

  history.changes.pop_back();
  CHECK(violations_with(history, late) == 1);
}

TEST_CASE("A violation names the request, the user, the member and the revocation") {
  History history = revoked_and_granted_again(ChangeKind::change_password);
  history.requests = {{RequestKind::keep_alive, Time(125), Time(130), Answer::succeeded, 2}};

  CHECK(check({revoked_and_granted_again(), history}).violations ==
        std::vector<std::string>{"a keep-alive of alice at n2 succeeded although it began 5 us "
                                 "after the password change that was acknowledged at 120 us"});
}

TEST_CASE("A run with revocations, successes, denials and events of each kind proves enough") {
  CHECK(check(convincing_histories()).violations.empty());
  CHECK(missing_in(convincing_histories()).empty());
}

TEST_CASE("A revocation proves nothing unless it was acknowledged and a write followed it") {
  std::vector<History> histories = convincing_histories();
  SECTION("It was not acknowledged") {
    histories.back().changes[1].acknowledged.reset();
  }
  SECTION("Root wrote only while the user had the rights") {
    histories.back().writes = {Time(30), Time(230)};
  }

  const auto missing = missing_in(histories);
  REQUIRE(missing.size() == 1);
  CHECK_THAT(missing[0], Catch::Contains("0 revocations (deletion of a user)"));
}

TEST_CASE("A run proves too little if one kind of request never succeeds or is never denied") {
  const auto kind = GENERATE(from_range(kOrderedRequests));
  const auto answer = GENERATE(Answer::succeeded, Answer::denied);
  std::vector<History> histories = convincing_histories();
  for (History& history : histories) {
    std::erase_if(history.requests,
                  [&](const Request& each) { return each.kind == kind && each.answer == answer; });
  }

  CHECK(missing_in(histories).size() == 1);
}

TEST_CASE("A run proves too little if the watchers or the reads see nothing") {
  const auto source = GENERATE(RequestKind::watch, RequestKind::get, RequestKind::serializable_get);
  std::vector<History> histories = convincing_histories();
  for (History& history : histories)
    std::erase_if(history.sightings, [&](const Sighting& each) { return each.source == source; });

  CHECK(missing_in(histories).size() == 1);
}

}  // namespace
}  // namespace raftkit::jepsen::rights
