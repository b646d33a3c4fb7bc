raftkit_unit_test(kvstore_grpc
  SOURCES calls_test.cpp client.cpp connection_test.cpp flow_control_test.cpp keep_alive_test.cpp
          memory_test.cpp messages_test.cpp observed_test.cpp
  LIBRARIES kvstore_grpc kvstore_proto)
raftkit_uses_asio(unit_kvstore_grpc)
