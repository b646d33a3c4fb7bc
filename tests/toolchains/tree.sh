# Defines in_tree, which runs a command in a Debian tree that mmdebstrap has made. Source this file; in_tree needs root.
# shellcheck shell=bash

# in_tree TREE CHECKOUT COMMAND...: runs COMMAND as root in TREE, with the host's network, and returns its status.
# The working directory is CHECKOUT, mounted at /src/raftkit. RAFTKIT_SHARED_DIR, if it is set, is mounted
# read-only. All mounts are in a namespace that ends with the command. Of the caller's environment, the command gets only
# the terminal type, the proxies, the seed and the number of build jobs.
in_tree() {
  if [ $# -lt 3 ] || [ ! -x "$1/usr/bin/env" ] || [ ! -d "$2" ]; then
    echo "in_tree: expected a Debian tree, a checkout and a command, but got: $*" >&2
    return 2
  fi
  unshare --mount --propagation private \
    bash -euc "$(declare -f mount_tree enter_tree); enter_tree \"\$@\"" in_tree "$(realpath "$1")" "$(realpath "$2")" "${@:3}"
}

# mount_tree TREE CHECKOUT: mounts what a running system has, and the checkout.
mount_tree() {
  local tree=$1 checkout=$2 directory repository
  mount --bind "$tree" "$tree" # only a mount point can be moved to /
  for directory in proc sys dev; do mount --rbind "/$directory" "$tree/$directory"; done
  mount -t tmpfs -o mode=755 tmpfs "$tree/run"
  mount -t tmpfs -o mode=1777 tmpfs "$tree/tmp" # as on Debian 13
  mkdir -p "$tree/src/raftkit"
  mount --bind "$checkout" "$tree/src/raftkit"
  if [ -d "${RAFTKIT_SHARED_DIR:-}" ]; then
    mkdir -p "$tree/src/shared"
    mount --bind -o ro "${RAFTKIT_SHARED_DIR:-}" "$tree/src/shared"
  fi
  # A linked worktree of git refers to its repository by an absolute path.
  if [ -f "$checkout/.git" ]; then
    repository=$(git -C "$checkout" rev-parse --path-format=absolute --git-common-dir)
    mkdir -p "$tree$repository"
    mount --bind -o ro "$repository" "$tree$repository"
  fi
}

# enter_tree TREE CHECKOUT COMMAND...: the part of in_tree that runs in the new mount namespace.
enter_tree() {
  local name environment=(HOME=/root LANG=C.UTF-8 PATH=/opt/toolchain/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin)
  for name in TERM http_proxy https_proxy no_proxy CMAKE_BUILD_PARALLEL_LEVEL RAFTKIT_SEED; do
    [ -z "${!name:-}" ] || environment+=("$name=${!name}")
  done
  [ ! -d "${RAFTKIT_SHARED_DIR:-}" ] || environment+=(RAFTKIT_SHARED_DIR=/src/shared)
  mount_tree "$1" "$2"
  # The kernel refuses user namespaces, which some tests need, after a chroot to anything but the mount at /.
  # pivot_root would do as well, but then the tree needs umount, which a bare one does not have.
  cd "$1" || return
  mount --no-mtab --move . /
  exec chroot . /usr/bin/env --ignore-environment --chdir=/src/raftkit "${environment[@]}" "${@:3}"
}
