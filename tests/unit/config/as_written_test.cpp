// What people type, paste and hand over, which is seldom what a manual shows.
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include "unit/config/member.hpp"

using raftkit::config::Environment;
using raftkit::config::make_initial_cluster;
using raftkit::config::MemberOptions;
using raftkit::config::parse_initial_cluster;
using raftkit::config::parse_url_list;
using raftkit::config::validate;
using raftkit::config::test::Member;
using raftkit::config::test::stop_of;

namespace {

std::string refusal_of(const std::vector<std::string>& arguments,
                       const Environment& environment = {}) {
  const auto stop = stop_of(arguments, environment);
  return stop ? stop->reason : "accepted";
}

}  // namespace

TEST_CASE("A dash that a page made of hyphens is named, with what to write", "[config]") {
  CHECK(refusal_of({"\u2013name", "n1"}) ==
        "'\u2013name' is not a valid flag (it contains a non-ASCII dash, U+2013): write --name");
  CHECK(refusal_of({"\u2014data-dir=/data"}).ends_with("write --data-dir=/data"));
  CHECK(refusal_of({"--data\u2011dir=/data"}) ==
        "flag provided but not defined: -data\u2011dir (did you mean --data-dir?) (it contains a "
        "non-ASCII dash, U+2011)");
  CHECK(refusal_of({"-\u2013name=n1"}).find("did you mean --name?") != std::string::npos);
}

TEST_CASE("White space that came along with a flag is named", "[config]") {
  CHECK(refusal_of({"--name\u00a0n1"}).ends_with("(it contains a no-break space, U+00A0)"));
  CHECK(refusal_of({"--name=n1", " "}) ==
        "' ' is not a valid flag: remove the spaces after the backslash that continues the line");
}

TEST_CASE("Quotes that an env file hands over are named, whatever the type", "[config]") {
  const std::string why = "the quotes are part of the value: write it without them";
  CHECK(refusal_of({}, {{"ETCD_DATA_DIR", "\"/data\""}}) ==
        R"(invalid value "\"/data\"" for ETCD_DATA_DIR: )" + why);
  for (const std::string variable : {"ETCD_NAME",
                                     "ETCD_INITIAL_CLUSTER_TOKEN",
                                     "ETCD_LISTEN_PEER_URLS",
                                     "ETCD_INITIAL_CLUSTER_STATE",
                                     "ETCD_ELECTION_TIMEOUT",
                                     "ETCD_PRE_VOTE",
                                     "ETCD_LOG_OUTPUTS",
                                     "ETCD_LOG_LEVEL"}) {
    CHECK(refusal_of({}, {{variable, "'http://127.0.0.1:1'"}})
              .ends_with(std::string(variable).append(": ").append(why)));
  }
  CHECK(refusal_of({"--name=\u201cn1\u201d"}).ends_with(why));
  CHECK(make_initial_cluster("\"n1=http://h:1,n2=http://h:2\"", {""})
            .error()
            .message()
            .ends_with(why));
}

TEST_CASE("The path of the configuration file is held to the same", "[config]") {
  CHECK(refusal_of({}, {{"ETCD_CONFIG_FILE", "\"/etc/kv.yml\""}}) ==
        "--config-file=\"/etc/kv.yml\": the quotes are part of the value: write it without them");
}

TEST_CASE("A comment behind a value is refused, a number sign in a name is not", "[config]") {
  CHECK_THAT(refusal_of({}, {{"ETCD_LOG_LEVEL", "info# for now"}}),
             Catch::Contains("includes a comment"));
  CHECK(refusal_of({"--name=node #1"}) == "accepted");
  for (const char* value : {"/data # on the SSD", "/data# on the SSD", "/data #SSD"})
    CHECK(refusal_of({}, {{"ETCD_DATA_DIR", value}}).ends_with("pass it as --data-dir instead"));
}

TEST_CASE("White space at the ends of a name or path is refused, not taken over", "[config]") {
  CHECK(
      refusal_of({}, {{"ETCD_DATA_DIR", "/data\r"}}) ==
      R"(invalid value "/data\r" for ETCD_DATA_DIR: the value begins or ends with white space: remove the white space)");
  CHECK(refusal_of({"--name=n1\u00a0"}).starts_with(R"(invalid value "n1\u{a0}" for flag -name)"));
}

TEST_CASE("Blanks beside the commas of a list of outputs do not count", "[config]") {
  Member member;

  (void)member.run({"--log-outputs=stderr, /log"});

  CHECK(member.options.log_outputs == std::vector<std::string>{"stderr", "/log"});
}

TEST_CASE("Members may stand on lines of their own, and with blanks around them", "[config]") {
  const auto plain = parse_initial_cluster("n1=http://h:1,n2=http://h:2");

  CHECK(*parse_initial_cluster("n1=http://h:1, n2=http://h:2 ") == *plain);
  CHECK(*parse_initial_cluster("\n  n1 = http://h:1,\r\n\tn2=http://h:2,\n") == *plain);
  CHECK(*parse_initial_cluster("n1=http://h:1,\u00a0n2=http://h:2") == *plain);
}

TEST_CASE("URLs without a comma between them are named as such", "[config]") {
  for (const std::string between : {" ", ";", "\n", ";\n", "|"}) {
    CHECK(parse_url_list("http://h:1" + between + "http://h:2")
              .error()
              .message()
              .ends_with("contains more than one URL: put a comma between them"));
  }
}

TEST_CASE("Names that only look equal are shown with their difference", "[config]") {
  Member member;
  (void)member.run({"--name=cafe\u0301", "--initial-cluster=caf\u00e9=http://h:1"});

  const auto cluster = validate_bootstrap(member.options);

  CHECK(cluster.error().message().starts_with(R"(--name="cafe\u{301}" is not a member)"));
  CHECK(cluster.error().message().ends_with("(the members are \"caf\u00e9\")"));
}

TEST_CASE("A name that is not UTF-8 is refused", "[config]") {
  CHECK(refusal_of({"--name=No\xebl", "--data-dir=d"}) ==
        R"(--name="No\x{eb}l": must be valid UTF-8)");

  MemberOptions options;
  options.name = " n1";
  CHECK(validate(options).error().message() ==
        R"(--name=" n1": must not begin or end with white space)");
}

TEST_CASE("A name that only a shell would expand is not blamed on the data directory", "[config]") {
  CHECK(refusal_of({"--name=$HOSTNAME"}).starts_with("--name=$HOSTNAME: only a shell expands"));
}

TEST_CASE("A path that only a shell would expand is refused", "[config]") {
  CHECK(refusal_of({"--data-dir=~/data"}).starts_with("--data-dir=~/data: only a shell expands"));
  CHECK(refusal_of({"--data-dir=~"}) != "accepted");
  CHECK(refusal_of({"--data-dir=${HOME}/data"}) != "accepted");
  CHECK(refusal_of({"--data-dir=./~/data"}) == "accepted");
}
