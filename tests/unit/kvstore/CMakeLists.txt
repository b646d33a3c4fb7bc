find_package(rapidcheck REQUIRED)

set(sources
  agreement_test.cpp compaction_test.cpp corruption_check_test.cpp count_test.cpp damage_test.cpp deletions_test.cpp
  failing_reads_test.cpp faults_test.cpp history_hash_test.cpp housekeeping_test.cpp leases_test.cpp model.cpp power_loss_test.cpp property_test.cpp put_and_delete_test.cpp
  random_requests.cpp rollback_test.cpp range_test.cpp readers_test.cpp result_test.cpp snapshot_test.cpp space_test.cpp
  transaction_test.cpp store_test.cpp validate_test.cpp defragment_test.cpp
  alarms_test.cpp feature_level_test.cpp key_cache_test.cpp staged_db_test.cpp
  value_collector_test.cpp value_files_test.cpp value_log_test.cpp)
raftkit_unit_test(kvstore
  SOURCES ${sources}
  LIBRARIES kvstore_server raftkit::testing rapidcheck)
raftkit_uses_asio(unit_kvstore)
set_tests_properties(unit/kvstore PROPERTIES COST 900)  # not last: it takes long
