#include "client_sql.hpp"

#include <algorithm>
#include <array>

namespace replicated_sql {

namespace {

constexpr std::array kReadActions = {SQLITE_SELECT, SQLITE_READ, SQLITE_FUNCTION};
constexpr std::array kWriteActions = {SQLITE_INSERT,
                                      SQLITE_UPDATE,
                                      SQLITE_DELETE,
                                      SQLITE_CREATE_TABLE,
                                      SQLITE_ALTER_TABLE,
                                      SQLITE_DROP_TABLE,
                                      SQLITE_CREATE_INDEX,
                                      SQLITE_REINDEX,
                                      SQLITE_DROP_INDEX,
                                      SQLITE_CREATE_VIEW,
                                      SQLITE_DROP_VIEW};

bool is_internal_table(const char* name) {
  return name != nullptr && sqlite3_strlike("raftkit!_%", name, '!') == 0;
}

/// Restricts the statements of a connection as long as it exists.
class Restriction {
 public:
  Restriction(Connection& connection, Access access) : connection_(connection), access_(access) {
    const auto authorizer = [](void* self, int action, auto first, auto second, auto, auto) {
      const bool is_allowed = static_cast<const Restriction*>(self)->allows(action) &&
                              !is_internal_table(first) && !is_internal_table(second);
      return is_allowed ? SQLITE_OK : SQLITE_DENY;
    };
    sqlite3_set_authorizer(connection_.handle(), authorizer, this);
  }
  Restriction(const Restriction&) = delete;
  Restriction& operator=(const Restriction&) = delete;
  Restriction(Restriction&&) = delete;
  Restriction& operator=(Restriction&&) = delete;
  ~Restriction() { sqlite3_set_authorizer(connection_.handle(), nullptr, nullptr); }

 private:
  [[nodiscard]] bool allows(int action) const {
    const auto is_in = [action](const auto& actions) {
      return std::find(actions.begin(), actions.end(), action) != actions.end();
    };
    return is_in(kReadActions) || (access_ == Access::write && is_in(kWriteActions));
  }

  Connection& connection_;
  Access access_;
};

}  // namespace

// An authorizer would not be enough, because SQLite does not consult it for a column's DEFAULT.
void disable_nondeterministic_functions(Connection& connection) {
  const auto refuse = [](sqlite3_context* context, int /*count*/, sqlite3_value** /*values*/) {
    sqlite3_result_error(context, "the function is not deterministic; pass its value instead", -1);
  };
  // SQLite marks the date functions as deterministic, although they accept 'now'.
  const auto names = connection.execute(
      "SELECT DISTINCT name FROM pragma_function_list WHERE builtin AND type = 's' AND (flags & " +
      std::to_string(SQLITE_DETERMINISTIC) +
      " = 0 OR name IN ('date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime', "
      "'timediff'))");
  for (const Row& name : names) {
    const int code = sqlite3_create_function(
        connection.handle(), name[0].c_str(), -1, SQLITE_UTF8, nullptr, refuse, nullptr, nullptr);
    if (code != SQLITE_OK) throw std::runtime_error("cannot disable the function " + name[0]);
  }
}

std::string run_client_sql(Connection& connection, std::string_view sql, Access access) {
  const Restriction restriction(connection, access);
  std::string answer = "ok";
  for (const Row& row : connection.execute(sql)) {
    char separator = ' ';
    for (const std::string& value : row) {
      answer += separator;
      answer += value;
      separator = '|';
    }
  }
  return answer;
}

}  // namespace replicated_sql
