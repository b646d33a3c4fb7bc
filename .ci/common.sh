# Sourced by the scripts in .ci: moves to the repository's root, finds the optional test data, and times the steps.
# shellcheck shell=bash disable=SC1091,SC2154 # debian_packages.sh, which is checked by itself
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
. src/cmake/debian_packages.sh
if [ -z "${RAFTKIT_SHARED_DIR+set}" ] && [ -d ../shared ]; then
  RAFTKIT_SHARED_DIR=$(realpath ../shared)
  export RAFTKIT_SHARED_DIR
fi

# show_usage SCRIPT
show_usage() { sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//p}' "$1"; }

# is_one_of WORD CHOICE...
is_one_of() { [[ " ${*:2} " = *" $1 "* ]]; }

# configure_tests PRESET [CMAKE-ARGUMENT...]: for the commands that need a configured build, but no test.
configure_tests() {
  ensure_packages "${build_packages[@]}" "${kvstore_packages[@]}" "${quick_test_packages[@]}"
  lock_build "$1"
  configure_build "$@" -DRAFTKIT_BUILD_TESTS=ON -DRAFTKIT_BUILD_EXAMPLES=ON
  unlock_build
}

# lint [MINUTES]
lint() {
  ensure_packages flake8
  ensure_clang clang-tidy-22
  configure_tests release
  python3 tests/tidy/check_flake8.py .
  python3 tests/tidy/check_lint.py . build/release "$RAFTKIT_CLANG_OPTION" "$@"
}

# The CPU time of all of this script's children that have ended.
cpu_seconds() { awk -v hz="$(getconf CLK_TCK)" '{ sub(/.*\) /, ""); printf "%.0f\n", ($14 + $15) / hz }' "/proc/$$/stat"; }

table=()
# timed NAME COMMAND...: runs the command in a subshell, adds a row to the table, and sets `status`. It does not return that,
# because in a condition the command would go on after an error.
timed() {
  local begin=$SECONDS cpu result=passed
  cpu=$(cpu_seconds)
  set +e
  (set -e && "${@:2}")
  status=$?
  set -e
  case $status in
    0) ;;
    77) result=SKIPPED ;;
    *) result=FAILED ;;
  esac
  table+=("$1 $((SECONDS - begin)) $(($(cpu_seconds) - cpu)) $result")
}

print_table() {
  printf '%s\n' "step seconds CPU result" "${table[@]}" "total $SECONDS $(cpu_seconds)" |
    awk '{ printf "%-12s %8s %8s  %s\n", $1, $2, $3, $4 }'
}

ensure_kube_apiserver() {
  local folder=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/kubernetes
  ensure_packages busybox crun dnsmasq-base
  PATH=$PATH:$folder/bin
  { command -v kube-apiserver && command -v kubectl; } || ! command -v micromamba ||
    micromamba create -y -p "$folder" -c conda-forge kubernetes-server kubernetes-client
}

# long_tests PRESET PART [CTEST-ARGUMENT...]: the tests that tests/Lanes.cmake gives to the part.
long_tests() { tests/run.sh "$1" -C long -L "^part_$2\$" "${@:3}"; }

logged() { "${@:2}" 2>&1 | tee "$1"; }

# run_each STEP...: calls the script's run_step for each, also after a failure, and ends with what was skipped and the table.
run_each() {
  local step failed=()
  require_toolchain
  ensure_packages "${build_packages[@]}" "${kvstore_packages[@]}" "${quick_test_packages[@]}"
  mkdir -p build/long
  for step in "$@"; do
    echo "=== $step (after $SECONDS s, with RAFTKIT_SEED=$RAFTKIT_SEED); the log is build/long/$step.log"
    timed "$step" logged "build/long/$step.log" run_step "$step"
    is_one_of "$status" 0 77 || failed+=("$step")
  done
  for step in "$@"; do { grep -aE 'SKIPPED|^repeat it with' "build/long/$step.log" || true; } | sort -u; done
  print_table
  [ ${#failed[@]} -eq 0 ] || fail "failed: ${failed[*]}"
}
