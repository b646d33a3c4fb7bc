#!/usr/bin/env bash
# Follows docs/building/program.md and docs/expert/asio.md word for word, in a new directory.
# usage: guide.sh DIRECTORY PORT [GIT-URL COMMIT]
# Without a URL, CMake must find an installed raftkit. With one, the guide's lines for FetchContent replace find_package.
set -euo pipefail
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
port=$2
mkdir "$1"
cd "$1"

# block NAME: what the pages show under that name.
block() {
  awk -v mark="<!-- test: guide: $1 -->" '$0 == mark { found = 1 } /^```/ && found { if (inside++) exit; next } inside' \
    "$root/docs/building/program.md" "$root/docs/expert/asio.md"
}
for file in CMakeLists.txt main.cpp three_nodes.cpp; do
  text=$(block "$file")
  echo "$text" >"$file"
done
cp "$root/examples/tally/tally.cpp" .
for target in lines three_nodes; do block "$target target" >>CMakeLists.txt; done
if [ $# -gt 2 ]; then
  block FetchContent | sed "s|GIT_REPOSITORY URL|GIT_REPOSITORY $3|; s|GIT_TAG COMMIT|GIT_TAG $4|" >fetch.txt
  sed -i -e '/^find_package(raftkit/{r fetch.txt' -e 'd}' CMakeLists.txt
  grep -q FetchContent_MakeAvailable CMakeLists.txt
fi
{
  echo 'set -e'
  # shellcheck disable=SC2016 # for the commands to expand
  echo 'trap "kill \$(jobs -p); wait" EXIT'
  block commands | sed "s/:700/:$((port / 10 + 1))/g; s/:800/:$((port / 10 + 2))/g; s|/800|/$((port / 10 + 2))|g"
} >commands.sh
bash commands.sh >output 2>&1 || true
if [ "$(grep -xE 'kept|hello' output)" != "$(printf 'kept\nhello')" ] || grep -iE 'warning:|CMake Warning' output; then
  cat output ./*.log
  exit 1
fi
peer=http://127.0.0.1:$((port / 10 + 1))1
echo ann ann "?bob" | timeout 60 build/tally --name tally --listen-peer-urls "$peer" --initial-advertise-peer-urls "$peer" 2>tally.log |
  diff <(printf '%s\n' 1 2 0) -
counted=$(timeout 60 build/three_nodes)
diff <(echo 'node 3 has counted 1') - <<<"$counted"
