// The subcommands `kvstore snapshot restore` and `kvstore snapshot save`.
#pragma once

#include <span>
#include <string>

namespace kvstore {

/// Returns the section of --help that lists the subcommands.
[[nodiscard]] std::string snapshot_commands_help();

/// Runs the subcommand in `arguments`, which are the words after "snapshot". Returns the exit
/// status: 0 for success, 2 for a malformed command line, and 1 for any other error.
[[nodiscard]] int run_snapshot_command(std::span<const std::string> arguments);

/// Returns whether `word` is one of the spellings of --help.
[[nodiscard]] bool is_help_flag(const std::string& word);

}  // namespace kvstore
