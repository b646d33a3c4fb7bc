raftkit_layer(runtime
  SOURCES answers.cpp apply_worker.cpp disk_worker.cpp node.cpp node_log.cpp node_options.cpp node_ports.cpp requests.cpp
          boot_clock_linux.cpp node_state.cpp session_client.cpp
  PUBLIC raftkit::driver raftkit::sessions Threads::Threads)

raftkit_uses_asio(raftkit_runtime)
