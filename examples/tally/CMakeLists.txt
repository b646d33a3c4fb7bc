add_executable(tally tally.cpp)
target_link_libraries(tally PRIVATE raftkit::raftkit raftkit_warnings)
