// Why a call has failed, in words for a program's log and for the operator.
#pragma once

#include "raftkit/node.hpp"

namespace raftkit::control {

/// Adds the cause and the remedy to the code that a call of `node` has returned. `node` may be
/// null.
[[nodiscard]] Error explain(error_code code, const Node* node);

}  // namespace raftkit::control
