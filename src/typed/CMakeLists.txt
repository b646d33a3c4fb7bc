raftkit_layer(typed
  SOURCES bench.cpp channel.cpp context.cpp formats.cpp memory_machine.cpp named_types.cpp runner.cpp timers.cpp
  PUBLIC raftkit::base
  PRIVATE raftkit::sessions raftkit::wire)
if(TARGET raftkit_msgpack)
  target_link_libraries(raftkit_typed PUBLIC raftkit::msgpack)
endif()
