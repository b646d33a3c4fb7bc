# Each example uses raftkit as any embedder would: through raftkit/*.hpp and raftkit::raftkit (raw_node: raftkit::core,
# simulated: raftkit::testing), nothing else.
add_subdirectory(raw_node)
add_subdirectory(simulated)
add_subdirectory(counter)
add_subdirectory(jobs)
add_subdirectory(kvstore)

raftkit_use_precompiled(raftkit_precompiled simulated counter jobs jobs_simulated kvstore kvstore_proto kvstore_mvcc
                        kvstore_state_machine kvstore_lease kvstore_watch kvstore_grpc kvstore_server)

# Each would hold 20 MB of the library's line numbers.
if(NOT RAFTKIT_SANITIZE)
  set_property(TARGET simulated counter jobs jobs_simulated APPEND PROPERTY LINK_OPTIONS
               $<$<CONFIG:RelWithDebInfo>:LINKER:--strip-debug>)
endif()
