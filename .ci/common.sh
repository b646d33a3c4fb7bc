# Sourced by .ci/run and .ci/long: moves to the repository's root, and finds the optional test data.
# shellcheck shell=bash disable=SC1091 # it is checked by itself
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
. src/cmake/debian_packages.sh
if [ -z "${RAFTKIT_SHARED_DIR+set}" ] && [ -d ../shared ]; then
  RAFTKIT_SHARED_DIR=$(realpath ../shared)
  export RAFTKIT_SHARED_DIR
fi
