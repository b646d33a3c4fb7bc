raftkit_layer(prometheus
  SOURCES certificate_metrics.cpp metrics.cpp raft_sink.cpp peer_sink.cpp
  PUBLIC raftkit::base RaftkitDependency::prometheus-cpp)
