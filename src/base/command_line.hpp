// The parser for the command lines of raftkit-ctl, raftkit-inspect and raftkit-sim. It is a header,
// so that the library does not contain getopt_long() and its global state.
#pragma once

#include <algorithm>
#include <functional>
#include <getopt.h>
#include <string>
#include <vector>

#include "raftkit/detail/text.hpp"
#include "raftkit/result.hpp"

#include "base/text/text.hpp"

namespace raftkit::base {

struct ToolOption {
  std::string name;                             ///< without the dashes
  const char* takes = nullptr;                  ///< for errors, such as "a file"
  std::function<bool(const std::string&)> set;  ///< returns whether the value is valid
  char letter = 0;
  bool is_flag = false;  ///< It means true, unless `=` and a value follow.
};

[[nodiscard]] inline ToolOption flag_option(std::string name, bool& field, char letter = 0) {
  const auto set = [&field](const std::string& value) {
    const std::string word = config::lower_case(value);
    field = word == "true" || word == "t" || word == "1";
    return field || word == "false" || word == "f" || word == "0";
  };
  return {std::move(name), "true or false", set, letter, true};
}

[[nodiscard]] inline ToolOption text_option(std::string name,
                                            const char* takes,
                                            std::string& field,
                                            char letter = 0) {
  const auto set = [&field](const std::string& value) { return !(field = value).empty(); };
  return {std::move(name), takes, set, letter};
}

struct CommandLine {
  std::vector<std::string> options;  ///< the names of those that were given, with two dashes
  std::vector<std::string> operands;
};

/// Sets the options in the order of `words`, which lack the program's name. Options and operands
/// may be mixed, and `--` ends the options. A value follows its option as the next word or after
/// `=`. An option cannot be abbreviated or joined with another, so that no typo confirms a loss of
/// data. Errors: invalid_argument. Threads: one at a time.
[[nodiscard]] inline Result<CommandLine> parse_command_line(
    std::vector<std::string> words, const std::vector<ToolOption>& options) {
  std::string letters = "-:";  // Keep the order of the words, and print nothing.
  std::vector<::option> names;
  for (const ToolOption& each : options) {
    names.push_back(
        {each.name.c_str(), each.is_flag ? optional_argument : required_argument, {}, 0});
    if (each.letter != 0) letters.append(1, each.letter).append(each.is_flag ? "::" : ":");
  }
  names.emplace_back();
  words.emplace(words.begin());
  std::vector<char*> argv(words.size() + 1);
  std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
  const auto next = [&, argc = static_cast<int>(words.size())] {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the contract says so
    return ::getopt_long(argc, argv.data(), letters.c_str(), names.data(), nullptr);
  };

  CommandLine line;
  optind = 0;  // It forgets the previous command line.
  for (int at = 1, found = next(); found != -1; at = optind, found = next()) {
    const std::string& word = words[static_cast<std::size_t>(at)];
    if (found == 1) {
      line.operands.push_back(word);
      continue;
    }
    const auto [name, attached] = config::cut(word, '=');
    const auto known = std::ranges::find_if(options, [&name](const ToolOption& each) {
      return name == "--" + each.name || name == std::string{'-', each.letter};
    });
    if (known == options.end())
      return Error(Errc::invalid_argument, "there is no option " + config::quoted(name));
    std::string value(attached);
    if (name == word && found != ':') value = known->is_flag ? "true" : optarg;
    if (found == ':' || !known->set(value))
      return Error(
          Errc::invalid_argument,
          format_text("{} takes {}, and not {}", name, known->takes, config::quoted(value)));
    line.options.push_back("--" + known->name);
  }
  line.operands.insert(line.operands.end(), words.begin() + optind, words.end());
  return line;
}

}  // namespace raftkit::base
