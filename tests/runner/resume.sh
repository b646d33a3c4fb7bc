# Lets a long check go on where it was interrupted. Source this file.
# shellcheck shell=bash

# once NAME COMMAND...: runs the command, unless the directory RAFTKIT_RESUME remembers that NAME has passed.
once() {
  local mark=${RAFTKIT_RESUME:+$RAFTKIT_RESUME/${1//\//_}.passed} status
  [ ! -e "$mark" ] || return 0
  "${@:2}" # In a condition, a function would go on after an error.
  status=$?
  if [ "$status" -eq 0 ] && [ -n "$mark" ]; then mkdir -p "$RAFTKIT_RESUME" && touch "$mark"; fi
  return "$status"
}
