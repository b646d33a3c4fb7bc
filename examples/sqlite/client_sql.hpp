// Runs the SQL of clients so that it has the same effect on every member.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "connection.hpp"

namespace replicated_sql {

enum class Access : std::uint8_t { read, write };

/// Makes the functions fail whose results depend on the clock, on chance or on the connection.
void disable_nondeterministic_functions(Connection& connection);

/// Returns "ok" and the rows, with a space before each row and "|" between its values. Throws
/// StatementError, also for SQL that controls transactions, changes settings or uses the tables
/// named raftkit_*. These rules prevent accidents. They do not stop a hostile client.
[[nodiscard]] std::string run_client_sql(Connection& connection,
                                         std::string_view sql,
                                         Access access);

}  // namespace replicated_sql
