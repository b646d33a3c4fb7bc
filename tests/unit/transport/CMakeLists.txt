find_package(rapidcheck REQUIRED)

set(sources
  callback_urls_test.cpp conformance_test.cpp connect_race_test.cpp exchange_queue_test.cpp first_release_test.cpp handshake_test.cpp hosts_test.cpp http_test.cpp loopback_test.cpp peer_link_test.cpp peer_pages_test.cpp peer_programs_test.cpp
  own_urls_test.cpp peer_metrics_test.cpp requests_test.cpp resolver_test.cpp snapshot_stream_test.cpp tcp_stranger_test.cpp tcp_test.cpp url_test.cpp)
raftkit_unit_test(transport
  SOURCES ${sources}
  LIBRARIES raftkit::transport raftkit::testing rapidcheck)
raftkit_uses_asio(unit_transport)
raftkit_waiting_tests(unit/transport)
