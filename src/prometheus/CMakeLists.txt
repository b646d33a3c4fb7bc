find_package(PkgConfig REQUIRED)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-core)

raftkit_layer(prometheus
  SOURCES certificate_metrics.cpp metrics.cpp raft_sink.cpp peer_sink.cpp
  PUBLIC raftkit::base PkgConfig::PROMETHEUS)
