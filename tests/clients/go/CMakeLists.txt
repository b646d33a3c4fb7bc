# go-clients: one program with all judges that use etcd's Go client, from Debian's packages alone. Without them it is not
# built, and the test that runs it says that it is skipped.
add_custom_target(go-programs)
find_program(GO go)
set(go_path /usr/share/gocode)
set(go_clients ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/go-clients)
set(RAFTKIT_GO_CLIENTS ${go_clients} PARENT_SCOPE)  # its path
set(etcd_sources ${go_path}/src/go.etcd.io/etcd)
if(NOT GO OR NOT (EXISTS ${etcd_sources}/clientv3 OR EXISTS ${etcd_sources}/client/v3))
  return()
endif()

# The sources import the packages of etcd 3.4 (Debian 12). etcd 3.5 (Debian 13) has moved them.
if(EXISTS ${etcd_sources}/client/v3)
  set(import_script ${CMAKE_CURRENT_SOURCE_DIR}/imports_of_etcd_3.5.sed)
endif()

# Beside what the linter remembers: a new clone need not compile etcd's client again.
set(cache $ENV{XDG_CACHE_HOME})
if(NOT cache)
  set(cache $ENV{HOME}/.cache)
endif()
# Most of the time goes into etcd's client; not optimised it is as good a judge.
# go_program(<name> <directory> [BENCHMARK])
function(go_program name directory)
  if(NOT "BENCHMARK" IN_LIST ARGN)
    set(unoptimised "-gcflags=all=-N -l")
    set(all ALL)
  endif()
  set(program ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name})
  file(GLOB sources CONFIGURE_DEPENDS ${directory}/*.go)
  if(import_script)
    set(directory ${CMAKE_CURRENT_BINARY_DIR}/${name})
    file(MAKE_DIRECTORY ${directory})
    set(rewrite_imports COMMAND sh -c [[rm -f ./*.go && cp "$@" . && sed -i -f "$0" ./*.go]] ${import_script} ${sources})
  endif()
  add_custom_command(
    OUTPUT ${program}
    ${rewrite_imports}
    COMMAND ${CMAKE_COMMAND} -E env GO111MODULE=off GOPATH=${go_path} GOCACHE=${cache}/raftkit/go GOFLAGS= GOGC=400
            CGO_ENABLED=0 ${GO} build -trimpath ${unoptimised} "-ldflags=-s -w" -o ${program} .
    WORKING_DIRECTORY ${directory}
    DEPENDS ${sources} ${import_script}
    VERBATIM)
  add_custom_target(${name} ${all} DEPENDS ${program})
endfunction()

go_program(go-clients ${CMAKE_CURRENT_SOURCE_DIR})
go_program(go-calls ${CMAKE_CURRENT_SOURCE_DIR}/calls)  # the client of tests/scenario/harness/calls.py
add_dependencies(go-calls go-clients)  # else both would compile etcd's client at the same time
add_dependencies(go-programs go-calls)
go_program(go-bench ${PROJECT_SOURCE_DIR}/tests/bench/go BENCHMARK)
