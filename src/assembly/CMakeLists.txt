set(stores raftkit::wal)
if(raftkit_has_leveldb)
  set(stores raftkit::storage)
endif()
set(placement agent coordinator host_list local_calls placement plan plan_moves router site spread state_streams survey)
list(TRANSFORM placement REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/placement/\\0.cpp")
set(control cluster_view control listener local_socket local_socket_posix operation operation_group operation_host operation_member operations
            own_metrics protocol show status_page status_port table target)
list(TRANSFORM control REPLACE ".+" "control/\\0.cpp")
raftkit_layer(assembly
  SOURCES admission.cpp advertised_urls.cpp backup_task.cpp data_directory.cpp first_start.cpp forced_cluster.cpp
          host_directory.cpp identity.cpp initialisation.cpp launch.cpp launch_host.cpp listen.cpp listen_probe.cpp
          log_kinds.cpp log_place.cpp program.cpp replica.cpp running_service.cpp seeding.cpp service.cpp
          service_calls.cpp signal_backups.cpp source_seed.cpp witness.cpp cluster_backup.cpp placed_host.cpp service_cluster.cpp
          ${placement} ${control}
  PUBLIC raftkit::runtime raftkit::config
  PRIVATE raftkit::logging ${stores} raftkit::transport raftkit::wire)
if(NOT raftkit_has_leveldb)
  target_compile_definitions(raftkit_assembly PRIVATE RAFTKIT_WITHOUT_LEVELDB)
endif()

raftkit_uses_asio(raftkit_assembly)
