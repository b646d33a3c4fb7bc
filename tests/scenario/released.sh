#!/usr/bin/env bash
# Builds kvstore as an earlier commit had it, and prints the program's path. The first time takes minutes.
#
# usage: tests/scenario/released.sh COMMIT
# Exit status: 0 the program is there, 77 this clone does not have the commit, 1 the build failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
commit=${1:?usage: tests/scenario/released.sh COMMIT}
folder=$PWD/build/older/$commit
program=$folder/build/release/bin/kvstore

if [ ! -x "$program" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "this clone does not have commit $commit; a shallow one needs: git fetch --unshallow" >&2
    exit 77
  fi
  echo "building kvstore of $commit in $folder" >&2
  mkdir -p "$folder"
  git archive "$commit" | tar -x -C "$folder"
  # Up to 0.2.0 the sources were written for g++ 12. Later compilers have more warnings, and take their quoted() for std's.
  find "$folder"/{include,src,examples} -name '*.[ch]pp' -exec sed -i 's/\bquoted(/quoted_text(/g' {} +
  if ! (cd "$folder" && cmake --preset release -DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_WARNINGS_AS_ERRORS=OFF &&
    cmake --build --preset release --target kvstore --parallel "$(nproc)") >"$folder/build.log" 2>&1; then
    tail -n 30 "$folder/build.log" >&2
    exit 1
  fi
fi
echo "$program"
