// Reads the environment variables of this process.
#include <unistd.h>

#include "raftkit/config_parse.hpp"

#include "base/text/text.hpp"

namespace raftkit::config {

Environment process_environment() {
  Environment result;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const auto [name, value] = cut(*entry, '=');
    result.emplace(name, value);  // of repetitions the first counts, as for getenv
  }
  return result;
}

}  // namespace raftkit::config
