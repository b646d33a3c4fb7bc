// The lineages of two members: both come to one verdict, and any lineage takes a further mark.
#include <string>
#include <vector>

#include "core/lineage.hpp"
#include "fuzz/input.hpp"
#include "fuzz/target.hpp"
#include "testing/check.hpp"

namespace raftkit::fuzz {

namespace {

using testing::require;

core::History history_in(Input& input) {
  return {Bytes::copy_of(input.text()), Index{input.number()}, Index{input.number()}};
}

void check(Input input) {
  const core::History left = history_in(input);
  const core::History right = history_in(input);
  require(core::find_difference(left, right).has_value() ==
              core::find_difference(right, left).has_value(),
          "only one side sees a difference");
  require(core::find_fork(left, right) == core::find_fork(right, left),
          "the two sides see different forks");

  const core::Mark mark{{Term{input.number()}, Index{input.number()}}, 1};
  const Bytes longer = core::extend_lineage(left.lineage, mark);
  require(core::has_settled_mark({longer, {}, mark.entry.index}, mark.entry.term),
          "a new mark is lost");
}

}  // namespace

std::vector<std::string> examples() {
  std::vector<std::string> found;
  Bytes lineage;
  for (std::uint32_t term = 1; term <= core::kMaxMarks + 1; ++term) {
    const EntryId entry{Term{term}, Index{std::uint64_t{3} * term}};
    const Bytes fork = core::extend_lineage(lineage, {entry, 0});
    lineage = core::extend_lineage(lineage, {entry, term});
    if (term > 3 && term < core::kMaxMarks) continue;
    Recipe recipe;
    for (const Bytes& each : {lineage, fork})
      recipe.text(each.view()).number(1).number(entry.index.value);
    found.push_back(recipe.number(term + 1).number(entry.index.value + 1));
  }
  return found;
}

}  // namespace raftkit::fuzz

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  raftkit::fuzz::check(raftkit::fuzz::Input(data, size));
  return 0;
}
