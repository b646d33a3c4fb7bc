// The health endpoints of a witness: /health, /livez and /readyz.
#pragma once

#include <map>
#include <string>

#include "http/page.hpp"
#include "rpc/replica.hpp"

namespace kvstore::witness {

/// A witness is alive if it answers. It is healthy and ready if the cluster has accepted it, the
/// leader answers it, and it can write its log. `replica` must outlive the endpoints.
void add_probes(std::map<std::string, HttpPage>& pages, Replica& replica);

}  // namespace kvstore::witness
