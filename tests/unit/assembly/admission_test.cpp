#include "assembly/admission.hpp"

#include <catch2/catch.hpp>

#include "assembly/listen_probe.hpp"

namespace raftkit::assembly::admission_test {

TEST_CASE("A member that was added by its host name may join by its address", "[assembly]") {
  RemoteCluster cluster;
  cluster.membership.members = {{NodeId{1}, "a", {"http://127.0.0.2:2380"}},
                                {NodeId{2}, "", {"http://localhost:2380"}}};
  const auto admission = [&](const std::string& url) {
    return find_admission(cluster, {"b", {url}, NodeId{9}}, addresses_of_host);
  };

  CHECK(admission("http://127.0.0.1:2380").value().member.value == 2);
  CHECK_FALSE(admission("http://127.0.0.1:2381"));
  CHECK_FALSE(admission("http://127.0.0.3:2380"));

  cluster.membership.members.push_back({NodeId{3}, "", {"http://LOCALHOST:2380"}});
  CHECK_FALSE(admission("http://127.0.0.1:2380"));  // it could be either
  CHECK(admission("http://LOCALHOST:2380").value().member.value == 3);
}

TEST_CASE("A member that was not added is shown a command only if the program has a tool",
          "[assembly]") {
  RemoteCluster cluster;
  cluster.membership.members = {{NodeId{1}, "a", {"http://127.0.0.1:1"}}};
  const auto refusal = [&](const std::string& tool) {
    return find_admission(
               cluster, {"b", {"http://127.0.0.1:2"}, NodeId{9}}, addresses_of_host, tool)
        .error()
        .message();
  };

  CHECK_THAT(refusal(""), Catch::Contains("Add it to the cluster first (the members are a="));
  CHECK_THAT(refusal("etcdctl"),
             Catch::Contains("first: etcdctl member add b --peer-urls=http://127.0.0.1:2 (the"));
}

}  // namespace raftkit::assembly::admission_test
