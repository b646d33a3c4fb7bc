#!/usr/bin/env bash
# Fails when clang-format would change a file; prints how to mend it.
# usage: check_format.sh ROOT
set -euo pipefail
cd "$1"
# Other versions format differently.
if ! clang_format=$(command -v clang-format-22); then
  echo "clang-format-22 is not installed; tests/run.sh installs it" >&2
  exit 1
fi
mapfile -t files < <(find include src tests examples -name '*.[ch]pp' | sort)
if ! "$clang_format" --dry-run --Werror "${files[@]}" 2>/tmp/raftkit-format.$$; then
  grep -oE '^[^ :]+:[0-9]+' /tmp/raftkit-format.$$ | sort -u | sed -n 1,50p || cat /tmp/raftkit-format.$$
  rm -f /tmp/raftkit-format.$$
  echo "mend with: $clang_format -i FILE"
  exit 1
fi
rm -f /tmp/raftkit-format.$$
echo "${#files[@]} files are formatted"
