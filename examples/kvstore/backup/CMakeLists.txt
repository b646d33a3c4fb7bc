add_subdirectory(bolt)

kvstore_layer(sorter SOURCES record_sorter.cpp LIBRARIES raftkit::raftkit)
kvstore_layer(sha256 SOURCES sha256.cpp LIBRARIES raftkit::raftkit OpenSSL::Crypto)
kvstore_layer(export
  SOURCES export.cpp export_buckets.cpp export_history.cpp
  LIBRARIES kvstore_bolt_writer kvstore_mvcc kvstore_sha256 kvstore_sorter)
kvstore_layer(import
  SOURCES import.cpp import_auth.cpp import_keys.cpp
  LIBRARIES kvstore_bolt_reader kvstore_sha256 kvstore_sorter kvstore_state_machine)
