add_subdirectory(base)
add_subdirectory(core)
if(RAFTKIT_CORE_ONLY)
  return()
endif()
add_subdirectory(driver)
add_subdirectory(wire)
add_subdirectory(tls)
add_subdirectory(sessions)
add_subdirectory(runtime)
add_subdirectory(storage)
add_subdirectory(transport)
add_subdirectory(testing)
add_subdirectory(config)
add_subdirectory(logging)
add_subdirectory(prometheus)
add_subdirectory(assembly)
add_subdirectory(inspect)

raftkit_precompile(raftkit_precompiled)
# Not the layers that do without Asio: its static objects would get into them.
raftkit_use_precompiled(raftkit_precompiled raftkit_tls raftkit_runtime raftkit_transport raftkit_testing raftkit_assembly
                        raftkit_inspect raftkit-inspect)

# All of the above but the testing tools.
add_library(raftkit INTERFACE)
add_library(raftkit::raftkit ALIAS raftkit)
target_link_libraries(raftkit INTERFACE raftkit_assembly raftkit_runtime raftkit_sessions raftkit_transport
                                        raftkit_storage raftkit_config raftkit_logging raftkit_prometheus)

if(RAFTKIT_INSTALL)
  include(RaftkitInstall)
endif()
