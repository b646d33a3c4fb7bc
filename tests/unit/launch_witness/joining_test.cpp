// A witness that joins a running cluster.
#include "unit/launch_witness/sites.hpp"

namespace raftkit::launch_witness_test {

TEST_CASE("A member that was added as a learner, a voter or a witness can start as a witness") {
  Sites sites(2);
  sites.found();
  sites.propose("a secret", 3);
  sites.add(GENERATE(
      MemberOperation::make_learner, MemberOperation::make_voter, MemberOperation::make_witness));

  sites.start(2);
  sites.await_published(2);

  CHECK(sites.described(2).is_witness);
  sites.stop(1);
  sites.propose("another secret", 1);
  sites.stop(2);
  CHECK_THAT(text_of(sites.report(2)), !Catch::Contains("secret") && !Catch::Contains("DAMAGE"));
}

TEST_CASE("A member that was added as a witness cannot start as a data member") {
  Sites sites(2);
  sites.found();
  sites.add(MemberOperation::make_witness);

  CHECK_THAT(refusal(sites.start(2, sites.data_options(2))),
             Catch::StartsWith("member 99 was added as a witness: start it with --witness"));
  CHECK(sites.disk(2).list("/data/member").value().empty());
}

TEST_CASE("raftkit-inspect names the operation that added a witness") {
  Sites sites(1);
  sites.found();
  sites.add(MemberOperation::make_witness);
  sites.stop(0);

  CHECK_THAT(text_of(sites.report(0)), Catch::Contains("  make_witness 99  "));
  CHECK_THAT(json_of(sites.report(0)),
             Catch::Contains(R"("steps":[{"operation":"make_witness","member":"99"}])"));
}

TEST_CASE("The second voter of a cluster cannot become a witness, but can still start") {
  Sites sites(1);
  sites.found();
  sites.add(MemberOperation::make_voter);

  CHECK_THAT(refusal(sites.start(1, sites.options(1))),
             Catch::Contains("added as the second voter"));
  CHECK(refusal(sites.start(1, sites.data_options(1))) == "accepted");
}

TEST_CASE("A learner cannot start as a witness if the witnesses would be a majority") {
  Sites sites(2, {"m1"});
  sites.found();
  sites.add(MemberOperation::make_learner);

  CHECK_THAT(refusal(sites.start(2, sites.options(2))),
             Catch::Contains("2 witnesses would be a majority of the 3 voters"));
}

}  // namespace raftkit::launch_witness_test
