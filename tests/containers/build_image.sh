#!/usr/bin/env bash
# Builds the Containerfile with buildah, on a base from mmdebstrap, and unpacks the image. It needs root and a Debian mirror.
# usage: build_image.sh DIRECTORY     It writes DIRECTORY/rootfs and DIRECTORY/image.json.
# The base image and the compiler cache stay in ~/.cache/raftkit/buildah.
set -euo pipefail
image=$(realpath --canonicalize-missing "${1:?usage: build_image.sh DIRECTORY}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/buildah
mkdir -p "$cache/tmp" "$image"

buildah() {
  TMPDIR=$cache/tmp unshare --mount buildah --root "$cache/storage" --runroot "$cache/run" --storage-driver overlay "$@"
}

if ! buildah inspect --type image localhost/base >/dev/null 2>&1; then
  mmdebstrap --quiet --variant=minbase bookworm "$cache/base.tar"
  container=$(buildah from scratch)
  buildah add "$container" "$cache/base.tar" /
  buildah commit --rm "$container" localhost/base
  rm "$cache/base.tar"
fi
file=examples/kvstore/deploy/container/Containerfile
buildah build --isolation chroot --pull-never --build-arg BASE=localhost/base --file "$file" --ignorefile "$file.dockerignore" \
  --tag localhost/kvstore --output "type=tar,dest=$image/rootfs.tar" .
mkdir "$image/rootfs"
tar --extract --numeric-owner --file "$image/rootfs.tar" --directory "$image/rootfs"
buildah inspect --type image localhost/kvstore >"$image/image.json"
buildah rmi --prune
