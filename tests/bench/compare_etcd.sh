#!/usr/bin/env bash
# Measures kvstore beside real etcd, which it fetches if need be: see compare_etcd.sh --help.
# shellcheck disable=SC1091 # debian_packages.sh
set -euo pipefail
here=$(dirname "${BASH_SOURCE[0]}")
. "$here/../../src/cmake/debian_packages.sh"
ensure_etcd
exec python3 "$here/compare_etcd.py" "$@"
