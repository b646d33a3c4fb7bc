set(sources auth_test.cpp checkpoints_test.cpp feature_level_test.cpp guards_test.cpp login_queue_test.cpp
            reconfiguration_test.cpp election_test.cpp lease_keeper_test.cpp lease_test.cpp lock_test.cpp maintenance_test.cpp quota_test.cpp
            readers_test.cpp reads_test.cpp refusals_test.cpp retries_test.cpp unconfirmed_test.cpp watch_service_test.cpp)
raftkit_unit_test(kvstore_rpc
  SOURCES ${sources}
  LIBRARIES kvstore_server raftkit::testing kvstore_client)
raftkit_uses_asio(unit_kvstore_rpc)
