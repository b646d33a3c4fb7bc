#!/bin/sh
# A failure with groups and a witness shrinks to a plan, which fails in the same way and has a report.
# usage: simulation_shrinks.sh RAFTKIT-SIM-THAT-ACKNOWLEDGES-TOO-EARLY
set -eux
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cd "$scratch"

"$1" --groups --witness --seed 1 --shrink short.plan || [ $? -eq 1 ]
grep -x 'groups 1' short.plan
grep -x witness short.plan
"$1" --plan short.plan --html run.html | grep 'FAILED: persist before send'
grep -q 'persist before send' run.html
