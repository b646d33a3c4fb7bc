# How every target of the project is made: warnings, sanitizers, compiler cache, and one function per kind
# of target.
if(RAFTKIT_INSTALL)
  include(GNUInstallDirs)
endif()

find_program(RAFTKIT_CCACHE ccache)
if(PROJECT_IS_TOP_LEVEL AND RAFTKIT_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # So that a clone in another place finds what this one has compiled, whichever script builds it.
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1
      CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros  # what precompiled headers need
      GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864  # large pages: the compiler is a tenth faster
      ${RAFTKIT_CCACHE})
  # What one clone has compiled names its sources in another one, too.
  add_compile_options(-fmacro-prefix-map=${PROJECT_SOURCE_DIR}/=)
endif()

# g++ spends a seventh of its time collecting garbage. Where memory allows, it does not begin below 1.5 GB.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT processors QUERY NUMBER_OF_LOGICAL_CORES)
math(EXPR mib_per_job "${memory_mib} / (${processors} + 2)")
if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND mib_per_job GREATER 3000)
  add_compile_options(--param=ggc-min-heapsize=1500000)
endif()

# The code is position-independent so that it can go into shared libraries, not so that a loader can replace its functions.
# Without this g++ inlines none of them.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fno-semantic-interposition>)

# The shared libraries and the programs find each other wherever the installation is moved.
if(RAFTKIT_INSTALL AND raftkit_library_type STREQUAL "SHARED" AND NOT DEFINED CMAKE_INSTALL_RPATH)
  file(RELATIVE_PATH bin_to_lib ${CMAKE_INSTALL_FULL_BINDIR} ${CMAKE_INSTALL_FULL_LIBDIR})
  set(CMAKE_INSTALL_RPATH $ORIGIN $ORIGIN/${bin_to_lib})
endif()

# No stable Debian has the libstdc++ and libgcc of GCC 16, so each program contains them. The system's C++ libraries must use
# the same copy, or locales and exceptions crash. Only GNU ld exports enough for that without -rdynamic. Shared libraries of
# raftkit need the shared runtime anyway, and so do the sanitizers.
set(raftkit_runtime_options)
if(raftkit_library_type STREQUAL "STATIC" AND NOT RAFTKIT_SANITIZE AND NOT RAFTKIT_FUZZ)
  set(raftkit_runtime_options -static-libstdc++ -static-libgcc -rdynamic)
endif()

add_library(raftkit_warnings INTERFACE)
target_compile_options(raftkit_warnings INTERFACE
  -Wall -Wextra -Wpedantic
  $<$<CXX_COMPILER_ID:GNU>:-Wshadow>  # clang means the files of a batch, too, which do not see each other otherwise
  -Wconversion -Wsign-conversion -Wold-style-cast -Wnon-virtual-dtor -Woverloaded-virtual -Wextra-semi
  $<$<NOT:$<BOOL:$<TARGET_PROPERTY:RAFTKIT_USES_ASIO>>>:-Wnull-dereference>
  $<$<CXX_COMPILER_ID:GNU>:-Wduplicated-cond -Wlogical-op -Wuseless-cast>
  $<$<BOOL:${RAFTKIT_WARNINGS_AS_ERRORS}>:-Werror>)

if(RAFTKIT_SANITIZE)
  add_compile_options(-fsanitize=${RAFTKIT_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_compile_options(-Wno-maybe-uninitialized)  # g++ takes what the sanitizers add for uses of their own
  add_link_options(-fsanitize=${RAFTKIT_SANITIZE})
  # As two shared libraries, g++'s ASan and UBSan have separate outputs, and UBSan ignores log_path.
  if(PROJECT_IS_TOP_LEVEL AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_link_options(-static-libasan -static-libubsan)
    add_compile_options(--param=asan-instrumentation-with-call-threshold=0)  # the same checks, compiled a quarter faster
  endif()
  if(RAFTKIT_SANITIZE MATCHES "thread")
    # Boost 1.74 fences in a way that -Wtsan rejects; fences are invisible to ThreadSanitizer anyway.
    add_compile_definitions(BOOST_ASIO_DISABLE_FENCED_BLOCK)
    if(PROJECT_IS_TOP_LEVEL)  # A project that embeds raftkit may have an instrumented libprotobuf.
      include_directories(SYSTEM ${CMAKE_CURRENT_LIST_DIR}/tsan)
    endif()
  endif()
endif()

if(RAFTKIT_FUZZ)
  if(NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
    message(FATAL_ERROR "RAFTKIT_FUZZ needs clang, which has libFuzzer: run tests/fuzz/run.sh")
  endif()
  set(fuzz_sanitizers -fsanitize=fuzzer-no-link,address,undefined)
  add_compile_options(${fuzz_sanitizers} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(${fuzz_sanitizers})
endif()

# raftkit_uses_asio(<target>...)
# g++ warns of null pointers in the code that it inlines from Asio and gRPC, although they are system headers.
function(raftkit_uses_asio)
  set_target_properties(${ARGN} PROPERTIES RAFTKIT_USES_ASIO ON)
endfunction()

# raftkit_layer(<name> [COMPONENT <component>] SOURCES ... [PUBLIC targets...] [PRIVATE targets...])
# A library raftkit_<name>, alias raftkit::<name>, installed as a part of the package. COMPONENT core:
# usable without Asio and LevelDB; all other layers are in the component "full".
function(raftkit_layer name)
  cmake_parse_arguments(ARG "" "COMPONENT" "SOURCES;PUBLIC;PRIVATE" ${ARGN})
  if(NOT ARG_COMPONENT)
    set(ARG_COMPONENT full)
  endif()
  add_library(raftkit_${name} ${raftkit_library_type} ${ARG_SOURCES})
  if(raftkit_library_type STREQUAL "SHARED")
    # Classes may change with any release, so each has its own soname.
    set_target_properties(raftkit_${name} PROPERTIES SOVERSION ${PROJECT_VERSION})
    # A program gets the same symbols from a component as it does from the static one.
    foreach(library IN LISTS ARG_PRIVATE)
      target_link_libraries(raftkit_${name} INTERFACE $<LINK_ONLY:${library}>)
    endforeach()
  endif()
  add_library(raftkit::${name} ALIAS raftkit_${name})
  set_target_properties(raftkit_${name} PROPERTIES EXPORT_NAME ${name})
  target_compile_features(raftkit_${name} PUBLIC cxx_std_23)
  target_include_directories(raftkit_${name}
    PUBLIC $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include> $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
    PRIVATE ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(raftkit_${name} PUBLIC ${ARG_PUBLIC}
    PRIVATE $<BUILD_INTERFACE:raftkit_warnings> ${ARG_PRIVATE})
  set_property(GLOBAL APPEND PROPERTY RAFTKIT_LAYERS ${name})
  if(RAFTKIT_INSTALL)
    install(TARGETS raftkit_${name} EXPORT raftkit-${ARG_COMPONENT}
            DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT raftkit_library)
  endif()
endfunction()
