# `cpack` in the build directory makes the packages for Debian: the library and, with the examples, the server.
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
set(CPACK_DEBIAN_RAFTKIT_LIBRARY_DESCRIPTION "Raft consensus for C++20, embeddable
Headers, static libraries, a CMake package and files for pkg-config: a
replicated state machine that is configured like etcd, the protocol alone,
and simulated clusters to test state machines in. With the manual, and with
raftkit-inspect, which checks a stopped member's data.")
# The static libraries work only with the Boost and the protobuf that they were built with.
string(REGEX MATCH "^(.*\\.)([0-9]+)$" ignored ${Protobuf_VERSION})
math(EXPR next_patch "${CMAKE_MATCH_2} + 1")
set(depends libboost-dev libboost${raftkit_version_of_Boost}-dev "libprotobuf-dev (>= ${Protobuf_VERSION})"
            "libprotobuf-dev (<< ${CMAKE_MATCH_1}${next_patch}~)" libssl-dev)
foreach(library IN ITEMS leveldb spdlog yaml-cpp prometheus-cpp)
  if(raftkit_has_${library})
    list(APPEND depends ${raftkit_debian_package_of_${library}})
  endif()
endforeach()
list(TRANSFORM depends REPLACE "^pkg-config$" "pkg-config | pkgconf")
list(JOIN depends ", " CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_DEPENDS)
if(TARGET raftkit-inspect)
  set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_RAFTKIT_LIBRARY_PACKAGE_CONTROL_EXTRA
      ${CMAKE_CURRENT_LIST_DIR}/libraftkit-dev/preinst ${CMAKE_CURRENT_LIST_DIR}/libraftkit-dev/postrm)
endif()

if(RAFTKIT_BUILD_EXAMPLES)
  set(server ${PROJECT_SOURCE_DIR}/examples/kvstore/package)
  list(APPEND CPACK_COMPONENTS_ALL raftkit_server)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_NAME kvstore)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_SECTION database)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_DESCRIPTION "replicated key-value store with etcd's v3 API
A member of a cluster as a service. The clients are etcd's, and so are the
options, in /etc/default/kvstore. With raftkit-inspect, which looks at a
stopped member's data.")
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_DEPENDS adduser)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_RECOMMENDS etcd-client)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_RAFTKIT_SERVER_PACKAGE_CONTROL_EXTRA
      ${server}/conffiles ${server}/postinst ${server}/prerm ${server}/postrm)
endif()
include(CPack)
