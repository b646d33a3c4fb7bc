# Finds the libraries that only the examples and the tests need, and lists them in for_programs, so that one error can name all
# that are missing.

# raftkit_note_library(<name> <target> <Debian package>)
macro(raftkit_note_library name target package)
  list(APPEND for_programs ${name})
  set(raftkit_debian_package_of_${name} ${package})
  if(TARGET ${target})
    set(raftkit_has_${name} TRUE)
  endif()
endmacro()

# Since release 22 protobuf needs Abseil, which only its own package links. Debian does not ship that package.
if(NOT TARGET protobuf::libprotobuf)
  find_package(Protobuf CONFIG QUIET)
  if(NOT Protobuf_FOUND)
    find_package(Protobuf MODULE QUIET)
  endif()
endif()
raftkit_note_library(protobuf protobuf::libprotobuf libprotobuf-dev)
raftkit_note_library(protoc protobuf::protoc protobuf-compiler)

if(RAFTKIT_BUILD_EXAMPLES)
  find_package(PkgConfig QUIET)
  if(PKG_CONFIG_FOUND)
    pkg_check_modules(NGHTTP2 QUIET IMPORTED_TARGET libnghttp2)
    pkg_check_modules(XCRYPT QUIET IMPORTED_TARGET libxcrypt)
  endif()
  find_package(ZLIB QUIET)
  find_package(Snappy CONFIG QUIET)
  raftkit_note_library(nghttp2 PkgConfig::NGHTTP2 libnghttp2-dev)
  raftkit_note_library(libxcrypt PkgConfig::XCRYPT libcrypt-dev)
  raftkit_note_library(zlib ZLIB::ZLIB zlib1g-dev)
  raftkit_note_library(Snappy Snappy::snappy libsnappy-dev)
endif()

if(RAFTKIT_BUILD_TESTS)
  find_package(Catch2 CONFIG QUIET)
  find_package(rapidcheck CONFIG QUIET)
  raftkit_note_library(Catch2 Catch2::Catch2 catch2)
  raftkit_note_library(RapidCheck rapidcheck librapidcheck-dev)
endif()

if(RAFTKIT_BUILD_TESTS AND RAFTKIT_BUILD_EXAMPLES)
  find_package(gRPC CONFIG QUIET)  # pkg-config takes 15 s for Abseil's many modules
  raftkit_note_library(gRPC gRPC::grpc++ "libgrpc++-dev;protobuf-compiler-grpc")
  if(raftkit_has_gRPC)  # Debian 12's Abseil includes <ciso646>, which has a #warning in g++ 16.
    target_compile_options(gRPC::grpc++ INTERFACE $<$<CXX_COMPILER_ID:GNU>:-Wno-cpp>)
  endif()
endif()
