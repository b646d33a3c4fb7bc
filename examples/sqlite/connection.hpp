// A connection to a SQLite database that reports errors as exceptions.
#pragma once

#include <initializer_list>
#include <memory>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raftkit/health.hpp"

namespace replicated_sql {

using Row = std::vector<std::string>;

/// An error that the SQL itself causes. Every member gets the same one for the same statement.
class StatementError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// Throws StatementError, raftkit::StateDamaged, raftkit::DiskFull, or std::runtime_error for
/// another local failure. Owner: one thread at a time.
class Connection {
 public:
  Connection(const std::string& path, int flags) {
    sqlite3* opened = nullptr;
    const int code = sqlite3_open_v2(path.c_str(), &opened, flags, nullptr);
    handle_.reset(opened);
    if (code != SQLITE_OK)
      throw std::runtime_error("cannot open " + path + ": " + sqlite3_errstr(code));
  }

  [[nodiscard]] sqlite3* handle() const { return handle_.get(); }

  /// Runs all statements in `sql` and returns their rows. Binds `blobs` to the parameters.
  std::vector<Row> execute(std::string_view sql,
                           std::initializer_list<std::string_view> blobs = {}) {
    std::vector<Row> rows;
    for_each_row(sql, blobs, [&rows](Row row) { rows.push_back(std::move(row)); });
    return rows;
  }

  template <class Visit>
  void for_each_row(std::string_view sql,
                    std::initializer_list<std::string_view> blobs,
                    const Visit& visit) {
    while (!sql.empty() && sql.front() != '\0') {
      sqlite3_stmt* prepared = nullptr;
      const char* rest = nullptr;
      check(sqlite3_prepare_v2(handle(), sql.data(), length_of(sql), &prepared, &rest));
      const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> statement(prepared,
                                                                                 sqlite3_finalize);
      sql.remove_prefix(static_cast<std::size_t>(rest - sql.data()));
      if (!statement) continue;  // white space or a comment
      int position = 0;
      for (const std::string_view blob : blobs)
        check(sqlite3_bind_blob(prepared, ++position, blob.data(), length_of(blob), nullptr));
      while (check(sqlite3_step(prepared)) == SQLITE_ROW)
        visit(row_of(prepared));
    }
  }

  /// Replaces this database by what `source` sees in its open transaction.
  void copy_from(const Connection& source) {
    sqlite3_backup* backup = sqlite3_backup_init(handle_.get(), "main", source.handle(), "main");
    if (backup == nullptr) throw std::runtime_error(sqlite3_errmsg(handle()));
    const int code = sqlite3_backup_step(backup, -1);
    sqlite3_backup_finish(backup);
    if (code != SQLITE_DONE)
      throw std::runtime_error(std::string("cannot copy the database: ") + sqlite3_errstr(code));
  }

 private:
  struct Close {
    void operator()(sqlite3* database) const { sqlite3_close(database); }
  };

  static int length_of(std::string_view text) { return static_cast<int>(text.size()); }

  static Row row_of(sqlite3_stmt* statement) {
    Row row;
    for (int column = 0; column < sqlite3_column_count(statement); ++column) {
      const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, column));
      const auto size = static_cast<std::size_t>(sqlite3_column_bytes(statement, column));
      row.push_back(bytes == nullptr ? std::string() : std::string(bytes, size));
    }
    return row;
  }

  int check(int code) {
    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) return code;
    const std::string message = sqlite3_errmsg(handle_.get());
    for (const int of_statement :
         {SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_AUTH, SQLITE_TOOBIG}) {
      if (code == of_statement) throw StatementError(message);
    }
    const std::string located =
        std::string(sqlite3_db_filename(handle_.get(), "main")) + ": " + message;
    if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB) throw raftkit::StateDamaged(located);
    if (code == SQLITE_FULL) throw raftkit::DiskFull(located);
    throw std::runtime_error(located);
  }

  std::unique_ptr<sqlite3, Close> handle_;
};

}  // namespace replicated_sql
