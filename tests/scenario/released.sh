#!/usr/bin/env bash
# Builds kvstore, or another program, as an earlier commit had it, and prints its path. The first time takes minutes.
#
# usage: tests/scenario/released.sh COMMIT [PROGRAM]
# Exit status: 0 the program is there, 77 this clone does not have the commit, 1 the build failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
commit=${1:?usage: tests/scenario/released.sh COMMIT [PROGRAM]}
target=${2:-kvstore}
folder=$PWD/build/older/$commit
program=$folder/build/release/bin/$target

if [ ! -x "$program" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "this clone does not have commit $commit; a shallow one needs: git fetch --unshallow" >&2
    exit 77
  fi
  echo "building $target of $commit in $folder" >&2
  # Unpacking the sources again would make a second program rebuild the library.
  if [ ! -f "$folder/build/release/CMakeCache.txt" ]; then
    mkdir -p "$folder"
    git archive "$commit" | tar -x -C "$folder"
    # Up to 0.2.0 the sources were written for g++ 12. Later compilers have more warnings, and take their quoted() for std's.
    find "$folder"/{include,src,examples} -name '*.[ch]pp' -exec sed -i 's/\bquoted(/quoted_text(/g' {} +
  fi
  if ! (cd "$folder" && cmake --preset release -DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_WARNINGS_AS_ERRORS=OFF &&
    cmake --build --preset release --target "$target" --parallel "$(nproc)") >"$folder/build.log" 2>&1; then
    tail -n 30 "$folder/build.log" >&2
    exit 1
  fi
fi
echo "$program"
