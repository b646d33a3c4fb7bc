add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE raftkit::raftkit raftkit_warnings)
