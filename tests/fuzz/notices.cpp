// The notices of another host: what decodes is bounded, and survives another round.
#include "hub/notices.hpp"

#include <string>
#include <vector>

#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using testing::require;

void check(Input input) {
  const auto decoded = hub::decode_notices(Bytes::copy_of(input.rest()));
  if (!decoded) return require(decoded.error() == Errc::malformed, "an undocumented error");
  require(decoded->notices.size() <= hub::Notices::kMost, "there are too many notices");
  const auto again = hub::decode_notices(encode(*decoded));
  require(again && *again == *decoded, "the notices decode to others");
}

}  // namespace

std::vector<std::string> examples() {
  using hub::NoticeKind;
  hub::Notices notices{5, 1, {}, true, true, 3, 2, 100};
  std::vector<std::string> found{std::string(encode(notices).view())};
  for (const NoticeKind kind :
       {NoticeKind::sleep, NoticeKind::refused, NoticeKind::invite, NoticeKind::commit}) {
    notices.notices.push_back({kind,
                               GroupId{7},
                               NodeId{1},
                               NodeId{2},
                               Term{3},
                               Index{9},
                               Errc::removed,
                               0x1234,
                               true,
                               true,
                               true});
    require(hub::decode_notices(encode(notices)).has_value(), "an example is refused");
    found.emplace_back(encode(notices).view());
  }
  return found;
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::check(raftkit::fuzz::Input(data, size));
  return 0;
}
