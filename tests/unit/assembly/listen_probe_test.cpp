#include "assembly/listen_probe.hpp"

#include <string>
#include <utility>  // Boost 1.74 needs it before Asio
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <catch2/catch.hpp>

#include "raftkit/launch.hpp"

using boost::asio::ip::tcp;
using raftkit::Errc;
using raftkit::assembly::probe_listen_urls;

TEST_CASE("An address that cannot be listened on is refused with the reason", "[assembly]") {
  boost::asio::io_context io;
  const tcp::acceptor taken(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
  const std::string url = "http://127.0.0.1:" + std::to_string(taken.local_endpoint().port());

  const auto in_use = probe_listen_urls(std::vector{url});
  CHECK(in_use.error() == Errc::address_unavailable);
  CHECK_THAT(
      in_use.error().message(),
      Catch::StartsWith(
          url + ": address already in use: another process listens there, or a connection uses"));

  const auto not_ours = probe_listen_urls(std::vector<std::string>{"http://192.0.2.1:1024"});
  CHECK_THAT(not_ours.error().message(), Catch::Contains("use one of its own, or 0.0.0.0"));
  CHECK(probe_listen_urls(std::vector<std::string>{"http://127.0.0.1:0"}));
}

TEST_CASE("Options of another host's member are recognised by --initial-cluster", "[assembly]") {
  raftkit::config::MemberOptions options;
  options.name = "etcd0";
  options.initial_cluster =
      "etcd0=http://192.0.2.1:2380,etcd1=http://127.0.0.1:2380,etcd2=http://name.invalid:2380";
  CHECK_THAT(raftkit::note_on_host(options),
             Catch::Contains("this host belongs to member etcd1, not to etcd0:") &&
                 Catch::Contains("--name"));

  options.name = "etcd1";
  CHECK(raftkit::note_on_host(options).empty());

  options.name = "etcd0";
  options.initial_cluster = "etcd0=http://192.0.2.1:2380,a=http://127.0.0.1:1,b=http://127.0.0.1:2";
  CHECK(raftkit::note_on_host(options).empty());
}
