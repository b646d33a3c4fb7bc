#!/usr/bin/env bash
# Builds kvstore, or other programs, as an earlier commit had them, and prints their paths. The first time takes minutes.
#
# usage: tests/scenario/released.sh COMMIT [PROGRAM...]
# Exit status: 0 the programs are there, 77 this clone does not have the commit, 1 the build failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
commit=${1:?usage: tests/scenario/released.sh COMMIT [PROGRAM...]}
shift
[ $# -gt 0 ] || set -- kvstore
folder=$PWD/build/older/$commit
programs=("${@/#/$folder/build/release/bin/}")
mkdir -p "$folder"
exec 9>"$folder.lock" && flock 9

if ! ls "${programs[@]}" >/dev/null 2>&1; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "SKIPPED: this clone does not have commit $commit; a shallow one needs: git fetch --unshallow" >&2
    exit 77
  fi
  echo "building $* of $commit in $folder" >&2
  # Unpacking the sources again would make a second program rebuild the library.
  if [ ! -f "$folder/build/release/CMakeCache.txt" ]; then
    git archive "$commit" | tar -x -C "$folder"
    # Up to 0.2.0 the sources were written for g++ 12. Later compilers have more warnings, and take their quoted() for std's.
    if git merge-base --is-ancestor "$commit" a66942f; then
      find "$folder"/{include,src,examples} -name '*.[ch]pp' -exec sed -i 's/\bquoted(/quoted_text(/g' {} +
    fi
  fi
  options=(-DRAFTKIT_BUILD_TESTS=OFF -DRAFTKIT_WARNINGS_AS_ERRORS=OFF "-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-Og -DNDEBUG"
    "-DCMAKE_EXE_LINKER_FLAGS=-static-libstdc++ -static-libgcc -rdynamic")
  if ! (cd "$folder" && cmake --preset release "${options[@]}" &&
    cmake --build --preset release --target "$@" --parallel "$(nproc)") >"$folder/build.log" 2>&1; then
    tail -n 30 "$folder/build.log" >&2
    exit 1
  fi
fi
printf '%s\n' "${programs[@]}"
