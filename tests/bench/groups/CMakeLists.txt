# The member processes of ../groups_bench.py. groups-nodes needs no Host, so it also builds in an older source tree.
add_library(groups_member STATIC callers.cpp member.cpp)
target_include_directories(groups_member PUBLIC ${PROJECT_SOURCE_DIR}/tests)
target_link_libraries(groups_member PUBLIC raftkit::raftkit raftkit_warnings)
add_executable(groups-nodes on_nodes.cpp)
add_executable(groups-host on_host.cpp)
target_link_libraries(groups-nodes PRIVATE groups_member)
target_link_libraries(groups-host PRIVATE groups_member)
raftkit_uses_asio(groups_member groups-nodes groups-host)

# The member process of ../service_costs.py.
if(TARGET raftkit_rocksdb)
  add_executable(groups-service on_service.cpp)
  target_include_directories(groups-service PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(groups-service PRIVATE raftkit::raftkit raftkit::rocksdb raftkit_warnings)
  raftkit_uses_asio(groups-service)
endif()
