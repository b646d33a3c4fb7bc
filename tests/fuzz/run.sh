#!/usr/bin/env bash
# Lets libFuzzer look for inputs that break a decoder: builds all with clang, AddressSanitizer and
# UndefinedBehaviorSanitizer, and runs one target on each core. What it learns stays in build/fuzz/corpus.
# Installs what is missing (Debian 12 or 13, as root).
#
# usage: tests/fuzz/run.sh [SECONDS [TARGET...]]
#        tests/fuzz/run.sh --list
#   SECONDS  for each target (default: 600)
#   TARGET   a source in tests/fuzz without its suffix, e.g. wal_segments (default: all)
# exit status: 0 nothing was found, 1 something was, or the build failed; 2 wrong usage
# shellcheck disable=SC1091,SC2154 # what debian_packages.sh defines
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. src/cmake/debian_packages.sh

usage() { sed -n '2,/^# shellcheck/{/^# shellcheck/d;s/^# \{0,1\}//p}' tests/fuzz/run.sh; }
wrong_usage() {
  printf 'run.sh: %s; see tests/fuzz/run.sh --help\n' "$1" >&2
  exit 2
}

mapfile -t all < <(sed -n 's/^ *raftkit_fuzz_target(\([^ ]*\) .*/\1/p' tests/fuzz/CMakeLists.txt)
case ${1:-} in
  -h | --help)
    usage
    exit 0
    ;;
  --list)
    printf '%s\n' "${all[@]}"
    exit 0
    ;;
esac
seconds=${1:-600}
[[ $seconds =~ ^[1-9][0-9]*$ ]] || wrong_usage "'$seconds' is no number of seconds"
[ $# -eq 0 ] || shift
targets=("${@:-${all[@]}}")
for target in "${targets[@]}"; do
  [[ " ${all[*]} " == *" $target "* ]] || wrong_usage "unknown target '$target'; one of: ${all[*]}"
done

ensure_packages "${build_packages[@]}" "${kvstore_packages[@]}" "${quick_test_packages[@]}"
ensure_clang clang-22 libclang-rt-22-dev

# What a run without libFuzzer needs, too: the examples, and to repeat what was found.
programs=()
for target in "${targets[@]}"; do programs+=("fuzz_$target" "libfuzzer_$target"); done
lock_build fuzz
configure_build fuzz
cmake --build build/fuzz --parallel "$(nproc)" --target "${programs[@]}" || fail "building failed; see the messages above"
unlock_build

# AddressSanitizer keeps what was freed for a while; more than this would count as the target's memory.
export ASAN_OPTIONS=quarantine_size_mb=64
bin=$PWD/build/fuzz/bin

# fuzz TARGET: writes one line about the run to build/fuzz/TARGET.result.
# shellcheck disable=SC2317 # xargs calls it
fuzz() {
  local corpus=build/fuzz/corpus/$1 found=$PWD/build/fuzz/found/$1 log=build/fuzz/$1.log outcome=ok input executions coverage
  mkdir -p "$found"
  "$bin/fuzz_$1" --write-examples "$corpus"
  echo "running $1 for $seconds s; the log is $log"
  "$bin/libfuzzer_$1" -max_total_time="$seconds" -rss_limit_mb=512 -malloc_limit_mb=64 -max_len=4096 -timeout=10 \
    -print_final_stats=1 -artifact_prefix="$found/" "$corpus" >"$log" 2>&1 || {
    input=$(sed -n 's/.*Test unit written to //p' "$log" | tail -n 1)
    outcome="FAILED, see $log; to repeat it: $bin/libfuzzer_$1 ${input:-[there is no input]}"
  }
  executions=$(sed -n 's/^stat::number_of_executed_units: *//p' "$log" | tail -n 1)
  coverage=$(sed -n 's/.* cov: \([0-9]*\) .*/\1/p' "$log" | tail -n 1)
  printf '%-16s %10s executions, coverage %5s, %5s inputs: %s\n' \
    "$1" "${executions:-?}" "${coverage:-?}" "$(find "$corpus" -type f | wc -l)" "$outcome" >"build/fuzz/$1.result"
}

for target in "${targets[@]}"; do echo "$target: FAILED before libFuzzer ended" >"build/fuzz/$target.result"; done
export bin seconds
export -f fuzz
# shellcheck disable=SC2016 # the inner shell expands it
printf '%s\n' "${targets[@]}" | xargs --max-procs="$(nproc)" --max-args=1 bash -ec 'fuzz "$0"' || true
status=0
for target in "${targets[@]}"; do
  cat "build/fuzz/$target.result"
  grep -q ': ok$' "build/fuzz/$target.result" || status=1
done
exit $status
