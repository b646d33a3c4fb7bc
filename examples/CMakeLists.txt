# Each example uses raftkit as any embedder would: through raftkit/*.hpp and raftkit::raftkit (raw_node: raftkit::core,
# simulated: raftkit::testing, sqlite: also single components), nothing else.
add_subdirectory(raw_node)
add_subdirectory(simulated)
add_subdirectory(tally)
add_subdirectory(counter)
add_subdirectory(jobs)
add_subdirectory(sqlite)
if(raftkit_has_RocksDB)
  add_subdirectory(booking)
  add_subdirectory(rocksdb)
endif()
add_subdirectory(grpc)
add_subdirectory(kvstore)

raftkit_use_precompiled(raftkit_precompiled kvstore kvstore_proto kvstore_mvcc kvstore_state_machine
                        kvstore_lease kvstore_watch kvstore_grpc kvstore_server kvstore_auth kvstore_credentials
                        kvstore_export kvstore_import kvstore_platform)
raftkit_use_precompiled(raftkit_precompiled_cold kvstore_upkeep kvstore_migration)
