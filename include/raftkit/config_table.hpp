// The table of options: one row each, from which flags, environment, file, help and documentation
// are made. An embedder adds rows of its own to those of raftkit.
//
// Tier: extend.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raftkit/config_value.hpp"
#include "raftkit/result.hpp"

namespace raftkit::config {

/// The path in the option of this name, if the table has it, is that of a file which replaces flags
/// and environment.
inline constexpr std::string_view kConfigFileOption = "config-file";

/// The value of Option::file_key for an option that cannot be set in a file.
inline constexpr std::string_view kNoFileKey = "-";

enum class OptionScope {
  every_start,
  first_start,  ///< ignored as soon as there is a log
  /// The option has no effect. It exists so that another program's configuration can stay as it is.
  never,
};

/// What is written about an option; the rest follows from its value.
struct Option {
  std::string name;   ///< of the flag, without dashes
  std::string group;  ///< heading in help and documentation
  std::string help;   ///< one or two sentences on one line
  /// Of an integer. With "ms" or "s" the option also takes a duration such as "2m", and with "%" it
  /// takes that sign.
  std::string unit = {};
  std::string file_key = {};      ///< empty: the name. A dot stands for a nested map
  std::string default_text = {};  ///< empty: what the variable holds when the row is added
  OptionScope scope = OptionScope::every_start;
  /// With OptionScope::never: --help lists the option as refused instead of ignored. The program
  /// must refuse it in a check of its own.
  bool is_refused = false;
  /// Another option with the same name takes this one's place, whichever is added first. raftkit's
  /// newer options have this set, because a program may have used their names already.
  bool is_replaceable = false;
};

struct OptionRow {
  Option option;  ///< with nothing left empty that has a default
  std::unique_ptr<OptionValue> value;
  bool is_guarded = false;  ///< whether a GuardedOptions existed when the row was added
};

/// What the texts say about the program.
struct Program {
  std::string name;
  std::string version_text;  ///< what --version prints, with its line ends
  std::string environment_prefix = "ETCD_";
  /// Headings that come before all others in help and documentation, in this order; the others
  /// follow as the table first names them.
  std::vector<std::string> groups = {};
  /// The program's page for operators, to which the help of --force-new-cluster refers; empty:
  /// none.
  std::string operations_page = {};
  /// Whether add_member_options() adds --initial-backup and --backup-file. Set it to false if the
  /// program has a backup format of its own, or does not call run_until_signal().
  bool has_backup_options = true;
  /// The names of options that --help leaves out, because the program's start refuses them.
  std::vector<std::string> hidden_options = {};
};

struct Run;

/// Owner: one thread at a time; parse() changes the bound variables, not the table.
class OptionTable {
 public:
  /// Sees all options read and within their limits; what it refuses ends the program with status 1.
  using Check = std::function<Result<void>(Run&)>;

  explicit OptionTable(Program program) : program_(std::move(program)) {}

  /// Adds an option and the variable that it sets. Names must be new to the table (but see
  /// Option::is_replaceable), and none of "help", "h", "version". A mistake here makes every
  /// parse() fail with its description.
  void add(Option option, std::unique_ptr<OptionValue> value);
  /// Adds an option that has only a name and a help text, under the heading "Program".
  void add_flag(std::string name, std::string help, std::unique_ptr<OptionValue> value) {
    add({std::move(name), "Program", std::move(help)}, std::move(value));
  }
  /// Checks run in the order of their addition until one refuses.
  void add_check(Check check) { checks_.push_back(std::move(check)); }

  [[nodiscard]] const Program& program() const { return program_; }
  [[nodiscard]] const std::vector<OptionRow>& rows() const { return rows_; }
  [[nodiscard]] const std::vector<Check>& checks() const { return checks_; }
  /// The row of that name, or nullptr.
  [[nodiscard]] const OptionRow* find(std::string_view name) const;
  /// "ETCD_DATA_DIR" for "data-dir".
  [[nodiscard]] std::string environment_variable(std::string_view name) const;
  /// Errors: invalid_option: what is wrong with the rows.
  [[nodiscard]] const Result<void>& validity() const { return validity_; }

 private:
  friend class GuardedOptions;

  Program program_;
  std::vector<OptionRow> rows_;
  std::vector<Check> checks_;
  Result<void> validity_;
  int guards_ = 0;  // the GuardedOptions that exist
};

/// Guards the options that are added to a table while this object exists. raftkit's options are
/// guarded. A program's own are not, unless the program uses this class.
///
/// parse() refuses two likely mistakes in a guarded option: a variable whose value has a # beside a
/// blank, and a duration in a file that is a number too small to mean nanoseconds. It also names
/// stray quotes as the cause of a bad value, and knows etcd's special cases by the option's name.
/// The log shows only the values of guarded options, so do not guard a password.
///
/// Owner: the thread that fills the table, which must outlive this object.
class GuardedOptions {
 public:
  explicit GuardedOptions(OptionTable& table) : table_(table) { ++table_.guards_; }
  GuardedOptions(const GuardedOptions&) = delete;
  GuardedOptions& operator=(const GuardedOptions&) = delete;
  GuardedOptions(GuardedOptions&&) = delete;
  GuardedOptions& operator=(GuardedOptions&&) = delete;
  ~GuardedOptions() { --table_.guards_; }

 private:
  OptionTable& table_;
};

/// The invocations that the program knows: what goes to standard error with a malformed flag.
[[nodiscard]] std::string usage_text(const Program& program);
/// The text that --help prints: the options by group, each with its default. Options with
/// OptionScope::never come last, and only their names are listed.
[[nodiscard]] std::string help_text(const OptionTable& table);
/// Every option with everything about it, by group, as Markdown tables.
[[nodiscard]] std::string markdown_text(const OptionTable& table);
/// Returns a sample configuration file. It lists, by group and with their help, all options that a
/// file can set and that have an effect. Each is commented out, and shows the current value of its
/// variable.
[[nodiscard]] std::string sample_file(const OptionTable& table);
/// Returns the options that have an effect, by group, as sections of a man page in troff.
[[nodiscard]] std::string manual_text(const OptionTable& table);
/// Returns a bash completion script. It completes the flags that have an effect, and values that
/// are files, directories, booleans or one of a few words.
[[nodiscard]] std::string bash_completion(const OptionTable& table);

}  // namespace raftkit::config
