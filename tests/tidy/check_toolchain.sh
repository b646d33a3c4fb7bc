#!/usr/bin/env bash
# Checks that the README's two commands refuse an old compiler or CMake with one line, before they install, build or write anything.
# usage: check_toolchain.sh ROOT
set -euo pipefail
root=$(realpath "$1")
scratch=$(mktemp -d)
trap 'rm -r "$scratch"' EXIT
cd "$scratch"
unset CXX

# refused PROGRAM OUTPUT WORDS: with a PROGRAM that prints OUTPUT, both commands fail with WORDS.
refused() {
  local command said
  printf '#!/bin/sh\necho "%s"\n' "$2" >"$1"
  chmod +x "$1"
  for command in examples/kvstore/quickstart.sh tests/run.sh; do
    if said=$(PATH=$scratch:$PATH timeout 20 "$root/$command" 2>&1) || [[ $said != *"$3; get both"* || $said = *$'\n'* ]]; then
      echo "$command should have failed with '$3', but has said: $said"
      exit 1
    fi
  done
  rm "$1"
  [ -z "$(ls -A)" ]
}
refused g++ 12 'but g++ is version 12'
refused g++ 9.5.0 'but g++ is version 9.5.0'
refused g++ '' 'but g++ is missing'
refused cmake 'cmake version 3.25.1' 'but cmake is version 3.25.1'
refused cmake 'cmake version 4.3.12' 'but cmake is version 4.3.12'
echo "both commands refuse an old toolchain"
