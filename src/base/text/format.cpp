#include "raftkit/detail/text.hpp"

namespace raftkit::detail {

std::string vformat_text(std::string_view pattern, std::format_args arguments) {
  return std::vformat(pattern, arguments);
}

}  // namespace raftkit::detail
