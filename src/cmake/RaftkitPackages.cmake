# `cpack` in the build directory makes the packages for Debian: the library, the tools and, with the examples, the server.
set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_CONTACT "raftkit's authors <raftkit@localhost>")
set(CPACK_PACKAGE_DESCRIPTION_SUMMARY "")  # each has its own
set(CPACK_PACKAGE_DIRECTORY ${PROJECT_BINARY_DIR}/packages)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL raftkit_library)
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/finish_package.cmake)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_NAME libraftkit-dev)
set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_RAFTKIT_LIBRARY_DESCRIPTION "embeddable Raft consensus library for C++23
raftkit replicates a state machine across a cluster and is configured like
etcd. It also provides the Raft protocol without I/O, and a cluster simulator
for testing state machines. This package contains the headers, the static
libraries, the CMake and pkg-config files, the manual, raftkit-ctl, which
operates a running member, and raftkit-inspect, which verifies the data of a
stopped one. To build with it, you need GCC 16 and CMake 4.4, which no stable
Debian has.")
# The static libraries work only with the Boost that they were built with.
set(depends libboost-dev libboost${raftkit_version_of_Boost}-dev libssl-dev)
foreach(library IN ITEMS leveldb spdlog yaml-cpp prometheus-cpp)
  if(raftkit_has_${library})
    list(APPEND depends ${raftkit_debian_package_of_${library}})
  endif()
endforeach()
list(TRANSFORM depends REPLACE "^pkg-config$" "pkg-config | pkgconf")
list(JOIN depends ", " CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_DEPENDS)
if(raftkit_has_RocksDB)
  set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_SUGGESTS ${raftkit_debian_package_of_RocksDB})
endif()
if(TARGET raftkit-inspect)
  set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_CONTROL_EXTRA
      ${CMAKE_CURRENT_LIST_DIR}/libraftkit-dev/preinst ${CMAKE_CURRENT_LIST_DIR}/libraftkit-dev/postrm)

  list(APPEND CPACK_COMPONENTS_ALL raftkit_tools)
  set(CPACK_DEBIAN_RAFTKIT_TOOLS_PACKAGE_NAME raftkit-tools)
  set(CPACK_DEBIAN_RAFTKIT_TOOLS_PACKAGE_SECTION admin)
  set(CPACK_DEBIAN_RAFTKIT_TOOLS_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_RAFTKIT_TOOLS_DESCRIPTION "tools for the operators of services on raftkit
raftkit-ctl shows and operates the cluster of a running member, and
raftkit-inspect verifies backups and the data of a stopped one.")
  # The other two packages have the tools too, so that each can be installed from a single file.
  foreach(field IN ITEMS PROVIDES REPLACES)
    set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_${field} raftkit-tools)
    set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_${field} raftkit-tools)
  endforeach()
  set(CPACK_DEBIAN_RAFTKIT_TOOLS_PACKAGE_CONFLICTS "libraftkit-dev, kvstore")
endif()

if(RAFTKIT_BUILD_EXAMPLES)
  set(server ${PROJECT_SOURCE_DIR}/examples/kvstore/package)
  list(APPEND CPACK_COMPONENTS_ALL raftkit_server)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_NAME kvstore)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_DESCRIPTION "replicated key-value store with etcd's v3 API
This package runs one member of a kvstore cluster as a systemd service.
kvstore works with etcd's clients and accepts etcd's options, which are set in
/etc/default/kvstore. The package also contains raftkit-ctl, which shows the
cluster, and raftkit-inspect, which verifies the data of a stopped member.")
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_DEPENDS adduser)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_RECOMMENDS etcd-client)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_CONTROL_EXTRA
      ${server}/conffiles ${server}/postinst ${server}/prerm ${server}/postrm)
endif()
include(CPack)
