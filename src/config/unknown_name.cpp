#include "config/unknown_name.hpp"

#include <algorithm>
#include <vector>

#include "base/text/lookalike.hpp"
#include "config/etcd_flags.hpp"
#include "config/nearest_name.hpp"

namespace raftkit::config {

UnknownName look_up(const OptionTable& table, std::string_view name) {
  std::string typed = as_typed(name);
  typed.erase(0, typed.find_first_not_of('-'));
  if (typed != name && table.find(typed) != nullptr) return {.nearest = typed};
  if (std::binary_search(kEtcdFlags.begin(), kEtcdFlags.end(), name)) return {.is_etcds = true};
  std::vector<std::string> names = {"help", "version"};
  for (const OptionRow& row : table.rows())
    if (row.option.scope != OptionScope::never) names.push_back(row.option.name);
  return {.nearest = nearest_name(name, names)};
}

}  // namespace raftkit::config
