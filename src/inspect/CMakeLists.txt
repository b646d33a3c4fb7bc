# For the program, and for tests of it.
add_library(raftkit_inspect STATIC files.cpp groups.cpp inspection.cpp print_json.cpp print_text.cpp)
add_library(raftkit::inspect ALIAS raftkit_inspect)
target_include_directories(raftkit_inspect PUBLIC ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(raftkit_inspect PUBLIC raftkit::assembly
                      PRIVATE raftkit_warnings raftkit::storage raftkit::transport RaftkitDependency::nlohmann_json)

add_executable(raftkit-inspect main.cpp)
target_link_libraries(raftkit-inspect PRIVATE raftkit::inspect raftkit_warnings)
target_compile_definitions(raftkit-inspect PRIVATE RAFTKIT_VERSION="${PROJECT_VERSION}")
if(RAFTKIT_INSTALL)
  # All Debian packages have it. A plain installation needs it once.
  foreach(component IN ITEMS "raftkit_library" "raftkit_server;EXCLUDE_FROM_ALL" "raftkit_tools;EXCLUDE_FROM_ALL")
    install(TARGETS raftkit-inspect DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT ${component})
    install(FILES raftkit-inspect.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT ${component})
  endforeach()
endif()
raftkit_private_names(print_text.cpp print)
