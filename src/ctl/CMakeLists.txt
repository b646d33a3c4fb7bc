# The tool compiles its share of the protocol itself, and so needs no other library at run time.
add_executable(raftkit-ctl arguments.cpp files.cpp main.cpp
               ../config/go_duration.cpp ../config/go_values.cpp ../control/local_socket.cpp ../control/local_socket_posix.cpp
               ../control/lock_holder_posix.cpp ../control/protocol.cpp)
target_include_directories(raftkit-ctl PRIVATE ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit-ctl PRIVATE raftkit::wal raftkit_warnings)
if(RAFTKIT_INSTALL)
  # All Debian packages have it. A plain installation needs it once.
  foreach(component IN ITEMS "raftkit_library" "raftkit_server;EXCLUDE_FROM_ALL" "raftkit_tools;EXCLUDE_FROM_ALL")
    install(TARGETS raftkit-ctl DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
    install(FILES raftkit-ctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT ${component})
    install(FILES raftkit-ctl.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME raftkit-ctl
            COMPONENT ${component})
  endforeach()
endif()
