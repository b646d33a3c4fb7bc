add_executable(counter counter.cpp)
target_link_libraries(counter PRIVATE raftkit::raftkit raftkit_warnings)
add_executable(lease lease.cpp)
target_link_libraries(lease PRIVATE raftkit::raftkit raftkit_warnings)
