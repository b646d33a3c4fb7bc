raftkit_layer(assembly
  SOURCES admission.cpp advertised_urls.cpp backup_task.cpp data_directory.cpp first_start.cpp forced_cluster.cpp
          host_directory.cpp identity.cpp initialisation.cpp launch.cpp launch_host.cpp listen.cpp listen_probe.cpp
          log_kinds.cpp log_place.cpp program.cpp seeding.cpp signal_backups.cpp source_seed.cpp witness.cpp
  PUBLIC raftkit::runtime raftkit::config
  PRIVATE raftkit::logging raftkit::storage raftkit::transport raftkit::wire)

raftkit_uses_asio(raftkit_assembly)
