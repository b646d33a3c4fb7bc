raftkit_layer(prometheus
  SOURCES certificate_metrics.cpp default_metrics.cpp metrics.cpp raft_sink.cpp peer_sink.cpp
  PUBLIC raftkit::base RaftkitDependency::prometheus-cpp)
target_link_options(raftkit_prometheus INTERFACE LINKER:-u,$<$<PLATFORM_ID:Darwin>:_>raftkit_make_default_metrics)
