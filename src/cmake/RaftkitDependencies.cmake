# How raftkit finds the libraries that it uses. The build includes this file, and so does the installed package.
cmake_policy(VERSION 3.19...3.25)

# raftkit_find(<library>)
# Looks for Threads, Boost, OpenSSL, leveldb, spdlog, yaml-cpp, prometheus-cpp or RocksDB, and never fails. A target
# that the project has made comes first. It sets raftkit_has_<library>, and raftkit_version_of_<library> if that is known.
macro(raftkit_find library)
  if(COMMAND raftkit_find_${library})
    cmake_language(CALL raftkit_find_${library})
    set(raftkit_has_${library} FALSE)
    if(TARGET ${raftkit_target_of_${library}})
      set(raftkit_has_${library} TRUE)
    endif()
  else()
    raftkit_find_optional(${library})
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

# The library does not use it, but kvstore, the tests and programs for earlier releases do.
macro(raftkit_find_protobuf)
  # Since release 22 protobuf needs Abseil, which only its own package links. Debian does not ship that package.
  if(NOT TARGET protobuf::libprotobuf AND NOT TARGET protobuf::libprotobuf-lite)
    find_package(Protobuf CONFIG QUIET)
    if(NOT Protobuf_FOUND)
      find_package(Protobuf MODULE QUIET)
    endif()
  endif()
endmacro()

set(raftkit_target_of_OpenSSL OpenSSL::SSL)
set(raftkit_debian_package_of_OpenSSL libssl-dev)
macro(raftkit_find_OpenSSL)
  if(NOT TARGET OpenSSL::SSL)
    find_package(OpenSSL 3 QUIET)  # by CMake's module: OpenSSL has had a package only since 3.3
  endif()
endmacro()

# The components link each optional library as RaftkitDependency::<library>, which stands for one of the library's own targets.
foreach(raftkit_library IN ITEMS leveldb spdlog yaml-cpp prometheus-cpp RocksDB)
  set(raftkit_target_of_${raftkit_library} RaftkitDependency::${raftkit_library})
  string(TOLOWER lib${raftkit_library}-dev raftkit_debian_package_of_${raftkit_library})
endforeach()
set(raftkit_debian_package_of_prometheus-cpp prometheus-cpp-dev pkg-config)

# raftkit_declare(<library> [GLOBAL]): makes RaftkitDependency::<library>, which stands for nothing yet.
function(raftkit_declare library)
  if(NOT TARGET RaftkitDependency::${library})
    add_library(RaftkitDependency::${library} INTERFACE IMPORTED ${ARGN})
  endif()
endfunction()

# raftkit_bind(<library>): points RaftkitDependency::<library> at the target that this directory sees, and sets
# raftkit_has_<library> to whether there is one.
function(raftkit_bind library)
  set(of_leveldb leveldb::leveldb leveldb)
  set(of_spdlog spdlog::spdlog)
  set(of_yaml-cpp yaml-cpp::yaml-cpp yaml-cpp)
  set(of_prometheus-cpp prometheus-cpp::core PkgConfig::RAFTKIT_PROMETHEUS)
  set(of_RocksDB rocksdb-shared rocksdb RocksDB::rocksdb-shared RocksDB::rocksdb)
  set(raftkit_has_${library} FALSE PARENT_SCOPE)
  foreach(target IN LISTS of_${library})
    if(NOT TARGET ${target})
      continue()
    endif()
    get_target_property(type ${target} TYPE)
    # A project's later target of such a name may only be its adapter for the library.
    get_target_property(folder ${target} SOURCE_DIR)
    get_target_property(is_imported ${target} IMPORTED)
    if(raftkit_is_late AND target MATCHES "^(level|rocks)db$" AND NOT is_imported AND NOT EXISTS "${folder}/include/${target}/db.h")
      continue()
    endif()
    if(type MATCHES "_LIBRARY$")
      raftkit_drop_absent_snappy(${target})
      raftkit_declare(${library})
      # A global one must note the directory that sees the target. try_compile cannot read such a note.
      get_target_property(is_global RaftkitDependency::${library} IMPORTED_GLOBAL)
      if(is_global)
        set_property(TARGET RaftkitDependency::${library} PROPERTY INTERFACE_LINK_LIBRARIES)
        target_link_libraries(RaftkitDependency::${library} INTERFACE ${target})
      else()
        set_property(TARGET RaftkitDependency::${library} PROPERTY INTERFACE_LINK_LIBRARIES ${target})
      endif()
      set(raftkit_has_${library} TRUE PARENT_SCOPE)
      return()
    endif()
  endforeach()
endfunction()

# Debian's shared LevelDB names Snappy, which only the library itself needs. Without libsnappy-dev no program could link that target.
function(raftkit_drop_absent_snappy target)
  get_target_property(type ${target} TYPE)
  get_target_property(is_imported ${target} IMPORTED)
  get_target_property(libraries ${target} INTERFACE_LINK_LIBRARIES)
  if(is_imported AND type STREQUAL "SHARED_LIBRARY" AND "snappy" IN_LIST libraries AND NOT TARGET snappy)
    find_library(RAFTKIT_SNAPPY snappy)
    if(NOT RAFTKIT_SNAPPY)
      list(REMOVE_ITEM libraries snappy)
      set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES ${libraries})
    endif()
  endif()
endfunction()

macro(raftkit_find_optional library)
  raftkit_bind(${library})
  if(NOT raftkit_has_${library})
    find_package(${library} CONFIG QUIET)
    # Debian's package also asks for CivetWeb and curl, which raftkit does not use.
    if("${library}" STREQUAL "prometheus-cpp" AND NOT TARGET prometheus-cpp::core AND NOT CMAKE_DISABLE_FIND_PACKAGE_${library})
      find_package(PkgConfig QUIET)
      if(PKG_CONFIG_FOUND)
        pkg_check_modules(RAFTKIT_PROMETHEUS QUIET IMPORTED_TARGET prometheus-cpp-core)
      endif()
    endif()
    raftkit_bind(${library})
  endif()
  string(REGEX MATCH "^[0-9]+\\.[0-9]+" raftkit_version_of_${library} "${${library}_VERSION}")
endmacro()

# raftkit_describe_mismatch(<variable> <library>): a sentence if the installed raftkit was built with another release, else empty.
function(raftkit_describe_mismatch variable library)
  get_property(built_with GLOBAL PROPERTY RAFTKIT_BUILT_WITH_${library})
  set(here "${raftkit_version_of_${library}}")
  set(${variable} "" PARENT_SCOPE)
  if(built_with AND here AND NOT here STREQUAL built_with)
    set(${variable} "This raftkit was built with ${library} ${built_with}, and does not work with the ${library} ${here} that \
CMake found. Build raftkit with your ${library}, for example by FetchContent, or add ${library} ${built_with} to \
CMAKE_PREFIX_PATH." PARENT_SCOPE)
  endif()
endfunction()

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
