// The options --witness and --initial-witnesses.
#include "unit/config/config_file.hpp"
#include "unit/config/member.hpp"
#include "unit/launch_witness/sites.hpp"

namespace raftkit::launch_witness_test {

namespace {

/// Returns the options of founder `name`, where a, b, c and d are the founders.
config::MemberOptions founder(const std::string& name, std::vector<std::string> witnesses) {
  config::MemberOptions options;
  options.name = name;
  options.data_dir = "data";
  options.initial_cluster = "a=http://a:1,b=http://b:1,c=http://c:1,d=http://d:1";
  options.initial_advertise_peer_urls = config::parse_url_list("http://" + name + ":1").value();
  options.initial_witnesses = std::move(witnesses);
  return options;
}

config::InitialCluster cluster_with(std::vector<std::string> witnesses) {
  return config::validate_bootstrap(founder("a", std::move(witnesses))).value();
}

}  // namespace

TEST_CASE("The witness options come from flags, the environment or a file") {
  config::test::Member member;
  config::add_witness_options(member.table, member.options);
  const config::test::TemporaryFile file("witness: true\ninitial-witnesses: [c, d]\n");
  std::vector<std::string> flags;
  config::Environment environment;
  SECTION("flags") {
    flags = {"--witness", "--initial-witnesses", "c, d"};
  }
  SECTION("the environment") {
    environment = {{"ETCD_WITNESS", "true"}, {"ETCD_INITIAL_WITNESSES", "c,d"}};
  }
  SECTION("a file") {
    flags = {"--config-file=" + file.path()};
  }

  CHECK(std::holds_alternative<config::Run>(config::parse(member.table, flags, environment)));
  CHECK(member.options.witness);
  CHECK(member.options.initial_witnesses == std::vector<std::string>{"c", "d"});
}

TEST_CASE("A program that has not added the witness options refuses --witness") {
  CHECK(config::test::stop_of({"--witness"}).has_value());
}

TEST_CASE("The listed founders are witnesses, whatever the order, white space and repetitions") {
  const config::InitialCluster cluster = cluster_with({"c", "d"});

  CHECK(cluster.find("c")->is_witness);
  CHECK(cluster.find("d")->is_witness);
  CHECK_FALSE(cluster.find("a")->is_witness);
  CHECK(cluster_with({" d", "", "c,d ", "c"}) == cluster);
}

TEST_CASE("The cluster ID depends on the witnesses, and is etcd's without any") {
  const auto plain = config::make_initial_cluster(founder("a", {}).initial_cluster,
                                                  config::ClusterToken{"etcd-cluster"});
  const std::set ids = {
      plain->id, cluster_with({"c"}).id, cluster_with({"d"}).id, cluster_with({"c", "d"}).id};

  CHECK(cluster_with({}) == *plain);
  CHECK(cluster_with({" "}) == *plain);
  CHECK(ids.size() == 4);
  CHECK(cluster_with({"c"}).find("c")->id == plain->find("c")->id);
  // Founders of different releases must compute the same ID.
  CHECK(to_string(cluster_with({"c"}).id) == "e0f8c425f1479be2");
}

TEST_CASE("A list with an unknown name, or with a majority, is refused") {
  CHECK_THAT(refusal(config::validate_bootstrap(founder("a", {"c", "e"}))),
             Catch::StartsWith(R"(--initial-witnesses="c,e": "e" is not a member)") &&
                 Catch::Contains(R"("a","b","c","d")"));
  CHECK_THAT(refusal(config::validate_bootstrap(founder("a", {"b", "c", "d"}))),
             Catch::Contains("fewer than a majority") && Catch::Contains("at most 2 of 4"));
}

TEST_CASE("A founder has --witness exactly if it is listed") {
  config::MemberOptions listed = founder("c", {"c"});
  config::MemberOptions unlisted = founder("a", {"c"});
  CHECK_THAT(refusal(config::validate_bootstrap(listed)), Catch::Contains("add --witness"));

  listed.witness = unlisted.witness = true;

  CHECK(refusal(config::validate_bootstrap(listed)) == "accepted");
  CHECK_THAT(refusal(config::validate_bootstrap(unlisted)),
             Catch::Contains(R"(--name="a" is not listed in --initial-witnesses="c")"));
}

TEST_CASE("A member that joins ignores the list of witnesses") {
  config::MemberOptions options = founder("a", {"b", "c", "gone"});
  options.witness = true;
  SECTION("--initial-cluster-state existing") {
    options.initial_cluster_state = config::ClusterState::existing;
  }
  SECTION("--initial-join") {
    options.initial_join = config::parse_url_list("http://b:1").value();
  }

  CHECK(config::validate_bootstrap(options).value() == cluster_with({}));
}

TEST_CASE("A witness refuses --force-new-cluster and --initial-backup") {
  config::MemberOptions forced = founder("c", {});
  forced.witness = true;
  config::MemberOptions restored = forced;
  CHECK(refusal(config::validate(forced)) == "accepted");

  forced.force_new_cluster = true;
  restored.initial_backup = "saved";

  CHECK_THAT(refusal(config::validate(forced)),
             Catch::StartsWith("--force-new-cluster cannot be used with --witness"));
  CHECK_THAT(refusal(config::validate(restored)),
             Catch::StartsWith("--initial-backup saved cannot be used with --witness"));
}

TEST_CASE("A cluster that starts from a backup has no initial witnesses") {
  config::MemberOptions options = founder("a", {"c"});
  options.initial_backup = "saved";

  CHECK_THAT(refusal(config::validate_bootstrap(options)),
             Catch::Contains("add the witness afterwards"));
}

}  // namespace raftkit::launch_witness_test
