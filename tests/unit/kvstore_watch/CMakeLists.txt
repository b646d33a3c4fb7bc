find_package(rapidcheck REQUIRED)

raftkit_unit_test(kvstore_watch
  SOURCES catching_up_test.cpp compaction_test.cpp deletions_test.cpp events_test.cpp interval_index_test.cpp limits_test.cpp
          progress_test.cpp property_test.cpp slow_stream_test.cpp stream_test.cpp threads_test.cpp
  LIBRARIES kvstore_watch raftkit::testing rapidcheck)
raftkit_uses_asio(unit_kvstore_watch)
