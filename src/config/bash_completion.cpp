// Generates the bash completion script from the option table.
#include <algorithm>

#include "raftkit/config_table.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

namespace {

constexpr std::string_view kBeforeCases = R"(() {
  local word=${COMP_WORDS[COMP_CWORD]} flag=${COMP_WORDS[COMP_CWORD - 1]} assigned='' action=''
  local words='@flags@'
  # bash splits --flag=value into three words.
  if [ "$word" = = ]; then
    word='' assigned=yes
  elif [ "$flag" = = ]; then
    flag=${COMP_WORDS[COMP_CWORD - 2]} assigned=yes
  fi
  case $flag in
)";

constexpr std::string_view kFlags = "@flags@";

constexpr std::string_view kAfterCases = R"(  esac
  if [ -n "$action" ]; then
    compopt -o filenames
    mapfile -t COMPREPLY < <(compgen -A "$action" -- "$word")
  else
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "$word")
  fi
}
)";

// The choices of an enum option, which are the quoted words in the text of its limits.
std::string choices(const OptionRow& row) {
  const std::string limits = row.value->limits();
  const auto pieces = split(limits, '"');
  std::string words;
  for (std::size_t i = 1; i < pieces.size(); i += 2)
    words += (words.empty() ? "" : " ") + std::string(pieces[i]);
  return words;
}

struct Cases {
  std::string files;
  std::string directories;
  std::string booleans;
  std::string others;
  std::string choices;  ///< a case for each
};

void add(std::string& pattern, const std::string& flag) {
  pattern += (pattern.empty() ? "" : " | ") + flag;
}

void add(Cases& cases, const OptionRow& row) {
  const std::string flag = "--" + row.option.name;
  if (row.value->file_type() == FileType::boolean) {
    add(cases.booleans, flag);
  } else if (const std::string words = choices(row); !words.empty()) {
    cases.choices += "    " + flag + ") words='" + words + "' ;;\n";
  } else if (flag.ends_with("-file")) {
    add(cases.files, flag);
  } else if (flag.ends_with("-dir")) {
    add(cases.directories, flag);
  } else {
    add(cases.others, flag);
  }
}

std::string branch(const std::string& pattern, const std::string& command) {
  return pattern.empty() ? "" : "    " + pattern + ") " + command + " ;;\n";
}

}  // namespace

std::string bash_completion(const OptionTable& table) {
  std::string flags = "--help --version";
  Cases cases;
  for (const OptionRow& row : table.rows()) {
    if (row.option.scope == OptionScope::never) continue;
    flags += " --" + row.option.name;
    add(cases, row);
  }
  const std::string& name = table.program().name;
  std::string function = "_" + name;
  std::replace(function.begin(), function.end(), '-', '_');
  std::string before_cases(kBeforeCases);
  before_cases.replace(before_cases.find(kFlags), kFlags.size(), flags);
  return "# Bash completion for " + name + ", generated from its option table.\n" + function +
         before_cases + branch(cases.files, "action='file'") +
         branch(cases.directories, "action='directory'") + cases.choices +
         branch(cases.booleans, "[ -z \"$assigned\" ] || words='true false'") +
         branch(cases.others, "return") + std::string(kAfterCases) + "complete -F " + function +
         " " + name + "\n";
}

}  // namespace raftkit::config
