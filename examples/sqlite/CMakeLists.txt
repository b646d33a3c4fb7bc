find_package(SQLite3 3.31 QUIET)
if(NOT SQLite3_FOUND)
  message(STATUS "examples/sqlite is skipped, because SQLite 3.31 or later was not found (libsqlite3-dev)")
  return()
endif()
if(TARGET SQLite3::SQLite3)  # Newer versions of CMake deprecate the other name.
  set(sqlite SQLite3::SQLite3)
else()
  set(sqlite SQLite::SQLite3)
endif()

add_library(replicated_sql_state STATIC client_sql.cpp sql_state_machine.cpp)
target_link_libraries(replicated_sql_state PUBLIC raftkit::wal raftkit::sessions ${sqlite} PRIVATE raftkit_warnings)

add_executable(replicated_sql main.cpp)
target_link_libraries(replicated_sql PRIVATE replicated_sql_state raftkit::raftkit raftkit_warnings)
raftkit_uses_asio(replicated_sql)

add_executable(replicated_sql_simulated simulated.cpp)
target_link_libraries(replicated_sql_simulated PRIVATE replicated_sql_state raftkit::testing raftkit_warnings)
