// Prints what the server's own table of options gives: the tables of docs/kvstore/configuration.md
// or, with
// --sample, a configuration file to begin with, with --manual the options in the manual page, with
// --completion a script for bash.
#include <cstdio>
#include <string_view>

#include "raftkit/config.hpp"

#include "server/options.hpp"

int main(int argc, char** argv) {
  kvstore::ServerOptions options;
  const auto table = kvstore::make_option_table(options);
  if (const auto& valid = table->validity(); !valid) {
    std::fprintf(stderr, "%s\n", valid.error().message().c_str());
    return 1;
  }
  const std::string_view wanted = argc > 1 ? argv[1] : "";
  const std::string text = wanted == "--sample"       ? raftkit::config::sample_file(*table)
                           : wanted == "--manual"     ? raftkit::config::manual_text(*table)
                           : wanted == "--completion" ? raftkit::config::bash_completion(*table)
                                                      : raftkit::config::markdown_text(*table);
  std::fputs(text.c_str(), stdout);
}
