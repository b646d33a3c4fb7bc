# What is installed with the layers: headers, a CMake package, files for pkg-config, the licence. What a layer needs is read
# from its target, so that both name just that.
include(CMakePackageConfigHelpers)

# raftkit_add_needs(<variable> <target>): puts in front of the list the target and what it links, each one before what it
# needs itself, as a linker wants archives.
function(raftkit_add_needs variable target)
  string(REGEX REPLACE "^raftkit::" "raftkit_" target ${target})
  if(${target} IN_LIST ${variable})
    return()
  endif()
  if(target MATCHES "^raftkit")
    get_target_property(libraries ${target} INTERFACE_LINK_LIBRARIES)
    foreach(library IN LISTS libraries)
      string(REGEX REPLACE "^\\$<LINK_ONLY:(.*)>$" "\\1" library "${library}")
      if(library AND NOT library MATCHES "BUILD_INTERFACE")
        raftkit_add_needs(${variable} ${library})
      endif()
    endforeach()
  endif()
  set(${variable} ${target} ${${variable}} PARENT_SCOPE)
endfunction()

# raftkit_libraries_of(<variable> <target>...): the other libraries that these link, by the names that raftkit_find knows.
function(raftkit_libraries_of variable)
  set(needs)
  foreach(target IN LISTS ARGN)
    raftkit_add_needs(needs ${target})
  endforeach()
  list(TRANSFORM needs REPLACE "OpenSSL::Crypto" OpenSSL::SSL)  # CMake finds both or neither
  set(libraries)
  foreach(library IN ITEMS Threads Boost OpenSSL leveldb spdlog yaml-cpp prometheus-cpp RocksDB)
    if(${raftkit_target_of_${library}} IN_LIST needs)
      list(APPEND libraries ${library})
    endif()
  endforeach()
  if(leveldb IN_LIST libraries AND NOT Threads IN_LIST libraries)
    list(PREPEND libraries Threads)
  endif()
  list(JOIN libraries " " libraries)
  set(${variable} "${libraries}" PARENT_SCOPE)
endfunction()

set(package_directory ${CMAKE_INSTALL_LIBDIR}/cmake/raftkit)
get_property(layers GLOBAL PROPERTY RAFTKIT_LAYERS)
list(TRANSFORM layers PREPEND raftkit_ OUTPUT_VARIABLE layer_targets)
list(REMOVE_ITEM layer_targets raftkit_rocksdb)  # Most programs do not have RocksDB.
raftkit_libraries_of(needs ${layer_targets})
set(RAFTKIT_NEEDS "set(raftkit_full_needs ${needs})\n")
foreach(component IN LISTS layers)
  raftkit_libraries_of(needs raftkit_${component})
  string(APPEND RAFTKIT_NEEDS "set(raftkit_${component}_needs ${needs})\n")
endforeach()
list(JOIN layers ", " RAFTKIT_COMPONENTS)
get_property(left_out GLOBAL PROPERTY RAFTKIT_LEFT_OUT)
foreach(component IN LISTS left_out)
  get_property(lacks GLOBAL PROPERTY RAFTKIT_${component}_LACKS)
  string(APPEND RAFTKIT_NEEDS "set(raftkit_${component}_lacks \"${lacks}\")\n")
endforeach()
list(JOIN left_out " " RAFTKIT_LEFT_OUT)
set(RAFTKIT_BUILT_WITH "")
set(recorded Boost)
if(PROJECT_IS_TOP_LEVEL)  # A parent project may still choose other releases of these.
  list(APPEND recorded leveldb spdlog yaml-cpp prometheus-cpp RocksDB)
endif()
foreach(library IN LISTS recorded)
  string(APPEND RAFTKIT_BUILT_WITH "set_property(GLOBAL PROPERTY RAFTKIT_BUILT_WITH_${library} ${raftkit_version_of_${library}})\n")
endforeach()
configure_file(cmake/raftkit-config.cmake.in ${PROJECT_BINARY_DIR}/raftkit-config.cmake @ONLY)
# Programs that were written for an earlier release compile with this one.
write_basic_package_version_file(${PROJECT_BINARY_DIR}/raftkit-config-version.cmake COMPATIBILITY AnyNewerVersion)

# raftkit_pkg_config(<name> <description> <target>...): the file <name>.pc, which works wherever the installation is moved.
function(raftkit_pkg_config name description)
  set(needs)
  foreach(target IN LISTS ARGN)
    raftkit_add_needs(needs ${target})
  endforeach()
  set(modules)
  set(libraries)
  foreach(library IN LISTS needs)
    if(library STREQUAL "raftkit" OR library STREQUAL "Boost::headers")
      continue()
    elseif(library MATCHES "^raftkit_")
      list(APPEND libraries -l${library})
    elseif(library STREQUAL "Threads::Threads")
      list(APPEND libraries -pthread)
    elseif(library STREQUAL "RaftkitDependency::leveldb")
      list(APPEND libraries -lleveldb)
    elseif(library STREQUAL "RaftkitDependency::prometheus-cpp")
      list(APPEND modules prometheus-cpp-core)
    elseif(library STREQUAL "RaftkitDependency::RocksDB")
      list(APPEND modules rocksdb)
    elseif(library STREQUAL "OpenSSL::SSL")
      list(APPEND modules libssl)
    elseif(library STREQUAL "OpenSSL::Crypto")
      list(APPEND modules libcrypto)
    elseif(library STREQUAL "RaftkitDependency::spdlog")
      list(APPEND modules spdlog)
    elseif(library STREQUAL "RaftkitDependency::yaml-cpp")
      list(APPEND modules yaml-cpp)
    else()
      message(FATAL_ERROR "raftkit_pkg_config: say here how pkg-config's users link ${library}")
    endif()
  endforeach()
  list(JOIN modules " " modules)
  list(APPEND libraries ${raftkit_runtime_options})
  list(JOIN libraries " " libraries)
  file(RELATIVE_PATH prefix /usr/${CMAKE_INSTALL_LIBDIR}/pkgconfig /usr)
  string(REGEX REPLACE "/$" "" prefix ${prefix})
  file(CONFIGURE OUTPUT ${PROJECT_BINARY_DIR}/${name}.pc @ONLY CONTENT
"prefix=\${pcfiledir}/@prefix@
libdir=\${prefix}/@CMAKE_INSTALL_LIBDIR@
includedir=\${prefix}/@CMAKE_INSTALL_INCLUDEDIR@
boost_version=@raftkit_version_of_Boost@

Name: @name@
Description: @description@
Version: @PROJECT_VERSION@
Requires: @modules@
Libs: -L\${libdir} @libraries@
Cflags: -std=c++23 -I\${includedir}
")
  install(FILES ${PROJECT_BINARY_DIR}/${name}.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig
          COMPONENT raftkit_library)
endfunction()

raftkit_pkg_config(raftkit-core "raftkit's Raft protocol core (RawNode), which uses no threads, files or sockets" raftkit_core)
raftkit_pkg_config(raftkit-node "raftkit's Node with the TCP transport and the write-ahead log"
                   raftkit_runtime raftkit_transport raftkit_wal)
raftkit_pkg_config(raftkit-client "raftkit's client for programs outside a cluster" raftkit_client)
install(FILES client/client.proto DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/raftkit COMPONENT raftkit_library)
if(TARGET raftkit_testing)
  raftkit_pkg_config(raftkit-testing "raftkit's cluster simulator and conformance suites" raftkit_testing)
endif()
if(TARGET raftkit_rocksdb)
  raftkit_pkg_config(raftkit-rocksdb "raftkit's state machine on RocksDB" raftkit_rocksdb)
endif()
if(TARGET raftkit)
  raftkit_pkg_config(raftkit "${PROJECT_DESCRIPTION}" raftkit)
  install(TARGETS raftkit EXPORT raftkit-full)
endif()

install(EXPORT raftkit-core NAMESPACE raftkit:: DESTINATION ${package_directory} COMPONENT raftkit_library)
install(EXPORT raftkit-full NAMESPACE raftkit:: DESTINATION ${package_directory} COMPONENT raftkit_library)
install(FILES ${PROJECT_BINARY_DIR}/raftkit-config.cmake ${PROJECT_BINARY_DIR}/raftkit-config-version.cmake
              cmake/RaftkitDependencies.cmake cmake/RaftkitLateBinding.cmake cmake/RaftkitToolchain.cmake
        DESTINATION ${package_directory} COMPONENT raftkit_library)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/include/raftkit DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT raftkit_library)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
# The manual, laid out as in the sources so that its pages link to each other.
install(FILES ${PROJECT_SOURCE_DIR}/README.md ${PROJECT_SOURCE_DIR}/CHANGELOG.md DESTINATION ${CMAKE_INSTALL_DOCDIR}
        COMPONENT raftkit_library)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT raftkit_library)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/examples DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT raftkit_library
        REGEX "/examples/(kvstore|CMakeLists.txt)$" EXCLUDE)

find_program(RAFTKIT_DOXYGEN doxygen DOC "Doxygen, for the API reference; OFF: no reference")
if(RAFTKIT_DOXYGEN AND PROJECT_IS_TOP_LEVEL)
  set(reference ${PROJECT_BINARY_DIR}/reference)
  file(GLOB_RECURSE public_headers ${PROJECT_SOURCE_DIR}/include/*.hpp)
  add_custom_command(OUTPUT ${reference}/api/index.html VERBATIM
    COMMAND ${CMAKE_COMMAND} -DDOXYGEN=${RAFTKIT_DOXYGEN} -DVERSION=${PROJECT_VERSION} -DOUTPUT=${reference}
            -P ${CMAKE_CURRENT_LIST_DIR}/RaftkitReference.cmake
    DEPENDS ${public_headers} ${CMAKE_CURRENT_LIST_DIR}/RaftkitReference.cmake
            ${CMAKE_CURRENT_LIST_DIR}/reference_introduction.md)
  add_custom_target(api_reference ALL DEPENDS ${reference}/api/index.html)
  install(DIRECTORY ${reference}/api DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT raftkit_library OPTIONAL)
endif()
