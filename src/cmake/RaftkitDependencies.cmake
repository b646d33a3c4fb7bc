# How raftkit finds the libraries that it uses. The build includes this file, and so does the installed package.

# raftkit_find(<library>)
# Looks for Threads, Boost, protobuf, OpenSSL, leveldb, spdlog, yaml-cpp, prometheus-cpp or RocksDB, and never fails. A target
# that a parent project has made comes first. It sets raftkit_has_<library>, and raftkit_version_of_<library> for Boost and
# protobuf, which is empty if the parent project builds that library and does not say which release it is.
macro(raftkit_find library)
  cmake_language(CALL raftkit_find_${library})
  if(TARGET ${raftkit_target_of_${library}})
    set(raftkit_has_${library} TRUE)
  else()
    set(raftkit_has_${library} FALSE)
  endif()
endmacro()

# raftkit_describe_missing(<variable> <library>...): a sentence that says what to install; empty if all were found.
function(raftkit_describe_missing variable)
  set(names)
  set(packages)
  foreach(library IN LISTS ARGN)
    if(NOT raftkit_has_${library})
      list(APPEND names ${library})
      list(APPEND packages ${raftkit_debian_package_of_${library}})
    endif()
  endforeach()
  set(${variable} "" PARENT_SCOPE)
  if(names)
    list(JOIN names ", " names)
    list(JOIN packages " " packages)
    set(${variable} "CMake did not find ${names}; on Debian run: apt install ${packages}; elsewhere set CMAKE_PREFIX_PATH."
        PARENT_SCOPE)
  endif()
endfunction()

# raftkit_is_built_here(<variable> <target>...): whether one of the targets exists, and is not imported.
function(raftkit_is_built_here variable)
  set(${variable} FALSE PARENT_SCOPE)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target})
      get_target_property(is_imported ${target} IMPORTED)
      if(NOT is_imported)
        set(${variable} TRUE PARENT_SCOPE)
      endif()
    endif()
  endforeach()
endfunction()

set(raftkit_target_of_Threads Threads::Threads)
set(raftkit_debian_package_of_Threads libc6-dev)
macro(raftkit_find_Threads)
  find_package(Threads QUIET)
endmacro()

set(raftkit_target_of_Boost Boost::headers)
set(raftkit_debian_package_of_Boost libboost-dev)
macro(raftkit_find_Boost)
  raftkit_is_built_here(raftkit_has_own_Boost Boost::headers)
  if(NOT raftkit_has_own_Boost AND (NOT TARGET Boost::headers OR NOT Boost_VERSION_STRING))
    find_package(Boost CONFIG QUIET)
  endif()
  if(NOT TARGET Boost::headers AND CMAKE_VERSION VERSION_LESS 3.30)
    find_package(Boost MODULE QUIET)  # unpacked headers have no package
  endif()
  string(REGEX MATCH "^[0-9]+\\.[0-9]+" raftkit_version_of_Boost "${Boost_VERSION_STRING}")
endmacro()

set(raftkit_target_of_protobuf RaftkitDependency::protobuf)
set(raftkit_debian_package_of_protobuf libprotobuf-dev protobuf-compiler)
macro(raftkit_find_protobuf)
  # Since release 22 protobuf needs Abseil, which only its own package links. Debian does not ship that package.
  raftkit_is_built_here(raftkit_has_own_protobuf protobuf::libprotobuf-lite protobuf::libprotobuf)
  if(NOT raftkit_has_own_protobuf
     AND NOT (Protobuf_VERSION AND (TARGET protobuf::libprotobuf-lite OR TARGET protobuf::libprotobuf)))
    find_package(Protobuf CONFIG QUIET)
    if(NOT Protobuf_FOUND)
      find_package(Protobuf MODULE QUIET)
    endif()
  endif()
  raftkit_name_target(RaftkitDependency::protobuf protobuf::libprotobuf-lite protobuf::libprotobuf)
  # Release 21.12 also calls itself 3.21.12, and 35.1 calls itself 35.1.0 or 7.35.1.
  string(REGEX REPLACE "^([0-9]\\.)?([0-9][0-9]+\\.[0-9]+).*" "\\2" raftkit_version_of_protobuf "${Protobuf_VERSION}")
endmacro()

set(raftkit_target_of_OpenSSL OpenSSL::SSL)
set(raftkit_debian_package_of_OpenSSL libssl-dev)
macro(raftkit_find_OpenSSL)
  if(NOT TARGET OpenSSL::SSL)
    find_package(OpenSSL 3 QUIET)  # by CMake's module: OpenSSL has had a package only since 3.3
  endif()
endmacro()

set(raftkit_target_of_leveldb leveldb::leveldb)
set(raftkit_debian_package_of_leveldb libleveldb-dev)
macro(raftkit_find_leveldb)
  raftkit_name_target(leveldb::leveldb leveldb)  # LevelDB's own build has no alias
  if(NOT TARGET leveldb::leveldb)
    find_package(leveldb CONFIG QUIET)
  endif()
  # The target of the shared library names Snappy, which only the library itself needs. Its development files may be absent.
  if(TARGET leveldb::leveldb)
    get_target_property(raftkit_leveldb_type leveldb::leveldb TYPE)
    get_target_property(raftkit_leveldb_is_imported leveldb::leveldb IMPORTED)
    if(raftkit_leveldb_type STREQUAL "SHARED_LIBRARY" AND raftkit_leveldb_is_imported)
      set_target_properties(leveldb::leveldb PROPERTIES INTERFACE_LINK_LIBRARIES Threads::Threads)
    endif()
  endif()
endmacro()

set(raftkit_target_of_spdlog spdlog::spdlog)
set(raftkit_debian_package_of_spdlog libspdlog-dev)
macro(raftkit_find_spdlog)
  if(NOT TARGET spdlog::spdlog)
    find_package(spdlog CONFIG QUIET)
  endif()
endmacro()

# raftkit_name_target(<name> <target>...): <name> stands for the first of the targets that exists.
function(raftkit_name_target name)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target} AND NOT TARGET ${name})
      add_library(${name} INTERFACE IMPORTED)
      set_target_properties(${name} PROPERTIES INTERFACE_LINK_LIBRARIES ${target})
    endif()
  endforeach()
endfunction()

set(raftkit_target_of_yaml-cpp RaftkitDependency::yaml-cpp)
set(raftkit_debian_package_of_yaml-cpp libyaml-cpp-dev)
macro(raftkit_find_yaml-cpp)
  if(NOT TARGET yaml-cpp::yaml-cpp AND NOT TARGET yaml-cpp)
    find_package(yaml-cpp CONFIG QUIET)
  endif()
  raftkit_name_target(RaftkitDependency::yaml-cpp yaml-cpp::yaml-cpp yaml-cpp)  # the second one before 0.8
endmacro()

set(raftkit_target_of_prometheus-cpp RaftkitDependency::prometheus-cpp)
set(raftkit_debian_package_of_prometheus-cpp prometheus-cpp-dev pkg-config)
macro(raftkit_find_prometheus-cpp)
  if(NOT TARGET prometheus-cpp::core)
    find_package(prometheus-cpp CONFIG QUIET)
  endif()
  # Debian's package also asks for CivetWeb and curl, which raftkit does not use.
  if(NOT TARGET prometheus-cpp::core AND NOT CMAKE_DISABLE_FIND_PACKAGE_prometheus-cpp)
    find_package(PkgConfig QUIET)
    if(PKG_CONFIG_FOUND)
      pkg_check_modules(PROMETHEUS QUIET IMPORTED_TARGET prometheus-cpp-core)
    endif()
  endif()
  raftkit_name_target(RaftkitDependency::prometheus-cpp prometheus-cpp::core PkgConfig::PROMETHEUS)
endmacro()

set(raftkit_target_of_RocksDB RaftkitDependency::RocksDB)
set(raftkit_debian_package_of_RocksDB librocksdb-dev)
macro(raftkit_find_RocksDB)
  set(raftkit_RocksDB_targets rocksdb-shared rocksdb RocksDB::rocksdb-shared RocksDB::rocksdb)
  raftkit_name_target(RaftkitDependency::RocksDB ${raftkit_RocksDB_targets})
  if(NOT TARGET RaftkitDependency::RocksDB)
    find_package(RocksDB CONFIG QUIET)
    raftkit_name_target(RaftkitDependency::RocksDB ${raftkit_RocksDB_targets})
  endif()
endmacro()

# raftkit_leave_out(<component> <library>...): raftkit::<component> was not built, since these libraries were missing. A
# program that links it gets an error from CMake that names them.
function(raftkit_leave_out component)
  list(JOIN ARGN "_and_" libraries)
  if(NOT TARGET raftkit::${component})
    add_library(raftkit::${component} INTERFACE IMPORTED GLOBAL)
    set_target_properties(raftkit::${component} PROPERTIES
      INTERFACE_LINK_LIBRARIES raftkit::was_built_without_${libraries})
  endif()
endfunction()
