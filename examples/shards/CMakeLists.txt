add_executable(shards main.cpp)
target_link_libraries(shards PRIVATE raftkit::raftkit raftkit_warnings)
raftkit_uses_asio(shards)
