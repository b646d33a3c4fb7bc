#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>
#include <unistd.h>

#include "platform/process_usage.hpp"

namespace kvstore::platform {

namespace {

/// A field of /proc/self/stat, counted from one as in proc(5).
double stat_field(int number) {
  constexpr int first_after_name = 3;
  std::string line;
  std::getline(std::ifstream("/proc/self/stat"), line);
  // The name before it may hold anything.
  std::istringstream fields(line.substr(std::min(line.rfind(')') + 1, line.size())));
  std::string field;
  for (int i = first_after_name; i <= number; ++i)
    fields >> field;
  return std::strtod(field.c_str(), nullptr);
}

}  // namespace

double resident_bytes() {
  constexpr int resident_pages = 24;
  return stat_field(resident_pages) * static_cast<double>(::sysconf(_SC_PAGESIZE));
}

double virtual_bytes() {
  constexpr int virtual_size = 23;
  return stat_field(virtual_size);
}

double start_seconds() {
  constexpr int start_time = 22;
  double up = 0;
  std::ifstream("/proc/uptime") >> up;
  const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
  return now.count() - up + stat_field(start_time) / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

double open_descriptors() {
  std::error_code failed;
  const std::filesystem::directory_iterator all("/proc/self/fd", failed);
  // One is that of the directory.
  return failed ? 0 : static_cast<double>(std::distance(begin(all), end(all)) - 1);
}

}  // namespace kvstore::platform
