set(stores raftkit::wal)
if(raftkit_has_leveldb)
  set(stores raftkit::storage)
endif()
# This target also has the layers that only it uses, and the one above it.
set(placement cluster_backup)
set(control control explain http_server listener local_socket local_socket_posix lock_holder_posix logbook operation operation_cordon operation_group operation_host
            operation_member operations own_metrics protocol readiness show status_page status_port table target tool_disk vitals)
set(service client_port leader_work renewed_machine replica replica_calls running_service service service_calls service_cluster standard_input
            typed_service)
foreach(layer IN ITEMS placement control service)
  list(TRANSFORM ${layer} REPLACE ".+" "${PROJECT_SOURCE_DIR}/src/${layer}/\\0.cpp")
endforeach()
raftkit_layer(assembly
  SOURCES admission.cpp advertised_urls.cpp backup_task.cpp consent.cpp data_directory.cpp first_start.cpp forced_cluster.cpp
          host_directory.cpp host_search.cpp identity.cpp initialisation.cpp launch.cpp launch_host.cpp listen.cpp listen_probe.cpp
          log_kinds.cpp log_place.cpp placed_host.cpp program.cpp program_record.cpp
          seeding.cpp service_manager_posix.cpp signal_backups.cpp
          source_seed.cpp start_port.cpp succession.cpp supervisor.cpp witness.cpp
          ${service} ${placement} ${control}
  PUBLIC raftkit::runtime raftkit::config raftkit::client raftkit::typed
  PRIVATE raftkit::logging ${stores} raftkit::transport raftkit::wire OpenSSL::Crypto $<BUILD_INTERFACE:RaftkitDependency::nlohmann_json>)
if(NOT raftkit_has_leveldb)
  target_compile_definitions(raftkit_assembly PRIVATE RAFTKIT_WITHOUT_LEVELDB)
endif()

raftkit_uses_asio(raftkit_assembly)
