raftkit_unit_test(kvstore_export
  SOURCES bolt_writer_test.cpp export_test.cpp record_sorter_test.cpp snapshot_service_test.cpp
  LIBRARIES kvstore_bolt_reader kvstore_server raftkit::testing)
raftkit_uses_asio(unit_kvstore_export)
