# Completion of raftkit-ctl for bash. It takes the commands and options from the tool's --help.
# shellcheck shell=bash
_raftkit_ctl() {
  local pattern='^  [a-z][a-z-]*'
  COMPREPLY=()
  case $3 in
    -d | --data-dir | -g | --group | --timeout | backup | restore | =) return ;;
    may-stop | add-* | promote | remove | move-* | repair | drain | *retire | *cordon | hold-level) [[ $2 = -* ]] || return ;;
  esac
  [[ $2 != -* ]] || pattern='--[a-z][a-z-]*'
  mapfile -t COMPREPLY < <(compgen -W "$("$1" --help | grep -o -e "$pattern" | sort -u)" -- "$2")
}
complete -o default -F _raftkit_ctl raftkit-ctl
