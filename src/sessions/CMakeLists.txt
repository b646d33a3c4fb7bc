raftkit_layer(sessions
  SOURCES cluster_clock.cpp codec.cpp session_fields.cpp session_state_machine.cpp stored_sessions.cpp stored_table.cpp table.cpp table_snapshot.cpp
  PUBLIC raftkit::base
  PRIVATE raftkit::wire)
