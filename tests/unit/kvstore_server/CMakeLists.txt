set(sources descriptors_test.cpp gateway_test.cpp http_test.cpp json_test.cpp listener_test.cpp
            metrics_test.cpp options_test.cpp probes_test.cpp compaction_plan_test.cpp slow_operation_log_test.cpp
            http2_test.cpp ../kvstore_grpc/client.cpp protobuf_log_test.cpp)
raftkit_unit_test(kvstore_server
  SOURCES ${sources}
  LIBRARIES kvstore_server raftkit::testing OpenSSL::SSL OpenSSL::Crypto)
raftkit_uses_asio(unit_kvstore_server)
target_compile_definitions(unit_kvstore_server PRIVATE KVSTORE_DIRECTORY="${PROJECT_SOURCE_DIR}/examples/kvstore")
