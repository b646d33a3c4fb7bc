// The envelope of a typed call.
#pragma once

#include <algorithm>

#include "raftkit/detail/channel.hpp"

#include "base/envelope.hpp"

namespace raftkit::typed {

using base::envelope_of;
using base::Item;
using base::Items;
using base::take_answer;

[[nodiscard]] inline Item item_of(const detail::TypedCall& call) {
  return {call.type->number,
          std::max(call.type->since, call.version),
          call.type->kind == detail::RequestKind::query ? call.reader_version : 0,
          call.body};
}

}  // namespace raftkit::typed
