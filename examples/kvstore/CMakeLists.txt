# The example server: raftkit with etcd's v3 API. Layers, each knowing only those before it:
# kvstore_proto, kvstore_platform, kvstore_encoding, kvstore_auth, kvstore_credentials, kvstore_mvcc, kvstore_state_machine,
# kvstore_responses, kvstore_lease, kvstore_watch, kvstore_grpc, kvstore_server (all other folders). README.md lists the folders.

# Generated code: without our warnings, "proto/rpc.pb.h" as if it stood beside its source.
set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${generated})
add_library(kvstore_proto STATIC proto/auth.proto proto/election.proto proto/health.proto proto/kv.proto proto/kvstore.proto
                                 proto/lock.proto proto/rpc.proto)
protobuf_generate(TARGET kvstore_proto LANGUAGE cpp IMPORT_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
                  PROTOC_OUT_DIR ${generated})
target_compile_options(kvstore_proto PRIVATE -w)
set_target_properties(kvstore_proto PROPERTIES UNITY_BUILD OFF)
target_include_directories(kvstore_proto SYSTEM PUBLIC ${generated})
target_link_libraries(kvstore_proto PUBLIC protobuf::libprotobuf)

# kvstore_layer(<name> SOURCES ... LIBRARIES ...)
function(kvstore_layer name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_library(kvstore_${name} STATIC ${ARG_SOURCES})
  target_include_directories(kvstore_${name} PUBLIC ${PROJECT_SOURCE_DIR}/examples/kvstore)
  target_link_libraries(kvstore_${name} PUBLIC ${ARG_LIBRARIES} PRIVATE raftkit_warnings)
  raftkit_uses_asio(kvstore_${name})
endfunction()

kvstore_layer(platform
  SOURCES platform/container_linux.cpp platform/heap_linux.cpp platform/memory_pool.cpp
          platform/process_usage_linux.cpp
          platform/tcp_socket_linux.cpp platform/thread_name_linux.cpp platform/thread_pool.cpp platform/unix_socket_linux.cpp
  LIBRARIES raftkit::raftkit)
kvstore_layer(encoding SOURCES encoding/base64.cpp LIBRARIES raftkit::raftkit)
kvstore_layer(auth
  SOURCES auth/key_set.cpp auth/permissions.cpp auth/policy.cpp auth/records.cpp auth/rights.cpp auth/watch_permit.cpp
  LIBRARIES kvstore_proto raftkit::raftkit)
add_subdirectory(auth/credentials)
kvstore_layer(mvcc
  SOURCES mvcc/db/block_cache.cpp mvcc/db/stage.cpp mvcc/db/staged_db.cpp mvcc/db/staged_snapshot.cpp mvcc/db/verified_db.cpp
          mvcc/db/merge_gate.cpp mvcc/alarms.cpp mvcc/key_counts.cpp mvcc/compactor.cpp mvcc/cursors.cpp mvcc/database.cpp
          mvcc/deletions.cpp mvcc/lease_records.cpp mvcc/leases.cpp mvcc/key_cache.cpp mvcc/reclaimer.cpp mvcc/records.cpp
          mvcc/store.cpp mvcc/history/quota_sums.cpp mvcc/view.cpp mvcc/writer.cpp mvcc/writer_leases.cpp mvcc/writer_values.cpp
          mvcc/hash/agreement.cpp mvcc/hash/hasher.cpp mvcc/hash/history_hash.cpp
          mvcc/history/block.cpp mvcc/history/block_index.cpp mvcc/history/history_trimmer.cpp mvcc/history/put_cursor.cpp
          mvcc/history/earlier_versions.cpp mvcc/history/stored_changes.cpp mvcc/history/writer_history.cpp
          mvcc/value_collector.cpp mvcc/values/damage.cpp
          mvcc/values/value_files.cpp mvcc/values/value_log.cpp mvcc/values/victims.cpp mvcc/views/kept_views.cpp
  LIBRARIES kvstore_auth kvstore_platform raftkit::raftkit RaftkitDependency::leveldb Snappy::snappy)
kvstore_layer(state_machine
  SOURCES state_machine/applier.cpp state_machine/auth_commands.cpp state_machine/changes.cpp state_machine/compare.cpp
          state_machine/features.cpp state_machine/kv_state_machine.cpp state_machine/lease_commands.cpp
          state_machine/reads.cpp state_machine/request_error.cpp
          state_machine/result.cpp state_machine/snapshot_stream.cpp state_machine/space.cpp state_machine/transaction.cpp
          state_machine/validate.cpp
  LIBRARIES kvstore_mvcc kvstore_proto)
kvstore_layer(responses
  SOURCES responses/key_lists.cpp responses/key_space.cpp responses/kv_responses.cpp responses/piece_writer.cpp
          responses/streamed_message.cpp
  LIBRARIES kvstore_state_machine)
add_subdirectory(backup)
add_subdirectory(migration)
kvstore_layer(grpc
  SOURCES grpc/connection.cpp grpc/connections.cpp grpc/exchange.cpp grpc/http2_call.cpp grpc/message_reader.cpp
          grpc/plain_request.cpp grpc/request_budget.cpp grpc/request_head.cpp grpc/request_memory.cpp
          grpc/send_queue.cpp grpc/session.cpp
  LIBRARIES kvstore_platform raftkit::raftkit PkgConfig::NGHTTP2 ZLIB::ZLIB protobuf::libprotobuf)
kvstore_layer(lease
  SOURCES lease/deadlines.cpp lease/lessor.cpp lease/renewal.cpp lease/request.cpp
  LIBRARIES kvstore_state_machine)
kvstore_layer(watch
  SOURCES watch/catching_up.cpp watch/change_cursor.cpp watch/response_builder.cpp watch/dispatcher.cpp watch/outbox.cpp watch/history_batch.cpp watch/progress.cpp
          watch/publishing.cpp watch/receiving.cpp watch/registry.cpp watch/retaining.cpp watch/watcher_table.cpp watch/subscription.cpp
          watch/large_revision.cpp
  LIBRARIES kvstore_responses)
kvstore_layer(server
  SOURCES json/json.cpp json/json_printer.cpp json/json_reader.cpp json/json_scanner.cpp
          rpc/access.cpp rpc/alarms.cpp rpc/cluster_service.cpp rpc/health_service.cpp rpc/kv/kv_service.cpp rpc/propose.cpp
          rpc/readers.cpp rpc/reconfiguration.cpp rpc/required_leader.cpp rpc/member_progress.cpp rpc/quota_check.cpp rpc/status.cpp
          rpc/refusal_log.cpp rpc/unary_call.cpp rpc/version.cpp rpc/kv/watch_service.cpp
          rpc/kv/range_stream.cpp rpc/kv/scan.cpp rpc/kv/message_sender.cpp metrics/read_storms.cpp
          rpc/auth/access_guard.cpp rpc/auth/auth_changes.cpp rpc/auth/auth_service.cpp rpc/auth/guarded_stream.cpp
          rpc/auth/identify.cpp rpc/auth/login_queue.cpp rpc/auth/logins.cpp rpc/auth/password_worker.cpp
          rpc/leases/late_answers.cpp rpc/leases/lease_checkpointer.cpp rpc/leases/lease_expiry.cpp rpc/leases/lease_keeper.cpp
          rpc/leases/lease_service.cpp
          rpc/locks/lock_waiter.cpp rpc/locks/election_service.cpp rpc/locks/leader_observer.cpp rpc/locks/local_watch.cpp
          rpc/locks/lock_service.cpp
          http/client_address.cpp http/target.cpp http/timed_stream.cpp http/websocket.cpp
          gateway/json_call.cpp gateway/json_error.cpp gateway/json_gateway.cpp gateway/json_stream.cpp gateway/paths.cpp
          metrics/auth_metrics.cpp metrics/call_metrics.cpp metrics/checks.cpp metrics/member_metrics.cpp metrics/metrics_page.cpp metrics/probes.cpp
          metrics/process_metrics.cpp metrics/raft_metrics.cpp metrics/slow_operation_log.cpp
          process/descriptor_limited_disk.cpp server/connection_limiter.cpp server/client_listener.cpp server/http.cpp
          server/http1_reply.cpp server/http2_site.cpp server/http_routes.cpp
  LIBRARIES kvstore_credentials kvstore_encoding kvstore_export kvstore_lease kvstore_migration kvstore_watch kvstore_grpc)
# The part of kvstore_server that starts the member and maintains it.
add_library(kvstore_upkeep OBJECT
  maintenance/auto_compaction.cpp maintenance/compaction_plan.cpp maintenance/corruption_check.cpp maintenance/feature_level.cpp
  maintenance/hash_exchange.cpp maintenance/hash_kv.cpp maintenance/maintenance_service.cpp
  maintenance/quarantine.cpp maintenance/snapshot_service.cpp maintenance/disk_guard.cpp maintenance/disk_reserve.cpp
  maintenance/snapshot_transfer.cpp process/descriptors.cpp process/process_exit.cpp
  process/protobuf_log.cpp process/socket_file.cpp process/private_directory.cpp server/auth_options.cpp server/client_ports.cpp
  server/client_options.cpp server/monitoring.cpp server/options.cpp server/other_names.cpp server/server.cpp
  server/server_main.cpp server/services.cpp server/unused_options.cpp server/data_directory.cpp server/witness_server.cpp
  commands/snapshot_command.cpp witness/probes.cpp witness/refusals.cpp)
get_target_property(libraries kvstore_server LINK_LIBRARIES)
target_link_libraries(kvstore_upkeep PRIVATE ${libraries})
target_sources(kvstore_server PRIVATE $<TARGET_OBJECTS:kvstore_upkeep>)
raftkit_uses_asio(kvstore_upkeep)
raftkit_cold(kvstore_upkeep kvstore_migration kvstore_etcd_directory)
set_target_properties(kvstore_server PROPERTIES UNITY_BUILD_BATCH_SIZE 34)
if(TARGET absl::log_initialize)  # process/protobuf_log.cpp
  target_link_libraries(kvstore_server PRIVATE absl::log_entry absl::log_globals absl::log_initialize absl::log_sink_registry)
endif()
set_property(TARGET kvstore_server kvstore_upkeep APPEND PROPERTY COMPILE_DEFINITIONS RAFTKIT_VERSION="${PROJECT_VERSION}")

add_executable(kvstore main.cpp)
target_link_libraries(kvstore PRIVATE kvstore_server raftkit_warnings)
raftkit_uses_asio(kvstore)

if(RAFTKIT_INSTALL)
  set(component COMPONENT raftkit_server)
  install(TARGETS kvstore DESTINATION ${CMAKE_INSTALL_BINDIR} ${component})
  install(FILES package/kvstore.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 ${component})
  install(FILES package/kvstore.bash RENAME kvstore
          DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions ${component})
  install(FILES deploy/alerts.yml deploy/grafana.json DESTINATION ${CMAKE_INSTALL_DATADIR}/kvstore ${component})
  # Only in the Debian package, whose prefix is /usr.
  install(FILES package/kvstore.service DESTINATION lib/systemd/system ${component} EXCLUDE_FROM_ALL)
  install(FILES package/kvstore.default RENAME kvstore DESTINATION ../etc/default ${component} EXCLUDE_FROM_ALL)
  install(FILES deploy/kvstore.yaml DESTINATION share/doc/kvstore ${component} EXCLUDE_FROM_ALL)
endif()
