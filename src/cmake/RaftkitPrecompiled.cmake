# With RAFTKIT_PRECOMPILE the headers of other libraries are read once for many targets. Never raftkit's own: a change in one
# would have everything compiled again.
if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(RAFTKIT_PRECOMPILE OFF)
endif()

# raftkit_compile_as_for_protobuf(<target>): protobuf's macros and headers, without linking it. g++ refuses a precompiled
# header that has seen other macros.
function(raftkit_compile_as_for_protobuf target)
  if(NOT raftkit_has_protobuf)
    return()
  endif()
  target_compile_definitions(${target} PRIVATE $<TARGET_PROPERTY:protobuf::libprotobuf,INTERFACE_COMPILE_DEFINITIONS>)
  target_include_directories(${target} SYSTEM PRIVATE $<TARGET_PROPERTY:protobuf::libprotobuf,INTERFACE_INCLUDE_DIRECTORIES>)
endfunction()

# raftkit_precompile(<name> <header>...): the standard library, Asio, protobuf and these, with the options of this directory.
# Each takes 200 MB.
function(raftkit_precompile name)
  if(NOT RAFTKIT_PRECOMPILE)
    return()
  endif()
  set(headers
    algorithm array atomic charconv chrono condition_variable deque filesystem fstream functional future list map memory mutex
    optional random set span sstream string thread unordered_map utility variant vector
    boost/asio/io_context.hpp boost/asio/ip/tcp.hpp boost/asio/post.hpp boost/asio/steady_timer.hpp boost/asio/strand.hpp
    boost/asio/write.hpp ${ARGN})
  if(raftkit_has_protobuf)
    list(APPEND headers google/protobuf/message.h)
  endif()
  list(TRANSFORM headers REPLACE ".+" "<\\0>")
  file(CONFIGURE OUTPUT ${name}.cpp CONTENT "")
  add_library(${name} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/${name}.cpp)
  target_precompile_headers(${name} PRIVATE ${headers})
  target_link_libraries(${name} PRIVATE raftkit_warnings Boost::headers)
  set_target_properties(${name} PROPERTIES UNITY_BUILD OFF)
  raftkit_compile_as_for_protobuf(${name})
endfunction()

# raftkit_use_precompiled(<name> <target>...)
# Only for targets that are optimised as <name> is: g++ would take the level from the header.
function(raftkit_use_precompiled name)
  if(NOT RAFTKIT_PRECOMPILE)
    return()
  endif()
  foreach(target IN LISTS ARGN)
    target_precompile_headers(${target} REUSE_FROM ${name})
    # g++ refuses the header where these differ.
    set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE OFF)
    target_compile_options(${target} PRIVATE -fPIC -Wpedantic)
    target_compile_definitions(${target} PRIVATE BOOST_ALL_NO_LIB)
    raftkit_compile_as_for_protobuf(${target})
  endforeach()
endfunction()

# raftkit_cold(<target>...): for code that is on no request's path. -O1 compiles it in three quarters of the time of -O2. These
# targets need the header raftkit_precompiled_cold, if they use one.
function(raftkit_cold)
  string(TOUPPER "${CMAKE_BUILD_TYPE}" type)
  if("${CMAKE_CXX_FLAGS_${type}}" MATCHES "-O[23]")
    set_property(TARGET ${ARGN} APPEND PROPERTY COMPILE_OPTIONS -O1 $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
  endif()
endfunction()
