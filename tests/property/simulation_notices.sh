#!/bin/sh
# A simulator with a core that is wrong on purpose: some of its runs must show that it violates this property.
# usage: simulation_notices.sh RAFTKIT-SIM PROPERTY
set -eu
seeds=100 # always the same ones: this test must not depend on luck
for seed in $(seq $seeds); do
  status=0
  said=$("$1" --seeds 1 --first "$seed" --jobs 1) || status=$?
  echo "$said"
  if [ "$status" -gt 1 ]; then
    echo "FAILED: seed $seed ends with exit status $status"
    exit 1
  fi
  if [ "$status" -eq 1 ] && echo "$said" | grep -qF "FAILED: $2: "; then
    echo "noticed: seed $seed violates '$2'"
    exit 0
  fi
done
echo "FAILED: none of $seeds runs violates '$2'"
exit 1
