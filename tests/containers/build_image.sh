#!/usr/bin/env bash
# Builds the Containerfile with buildah, on a base from mmdebstrap, and unpacks the image. It needs root, micromamba and a network.
# usage: build_image.sh DIRECTORY     It writes DIRECTORY/rootfs and DIRECTORY/image.json.
# The base images and the compiler cache stay in ~/.cache/raftkit/buildah.
set -euo pipefail
image=$(realpath --canonicalize-missing "${1:?usage: build_image.sh DIRECTORY}")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
cache=${XDG_CACHE_HOME:-$HOME/.cache}/raftkit/buildah
mkdir -p "$cache/tmp" "$image"

buildah() {
  TMPDIR=$cache/tmp unshare --mount buildah --root "$cache/storage" --runroot "$cache/run" --storage-driver overlay "$@"
}

if ! buildah inspect --type image localhost/micromamba >/dev/null 2>&1; then
  mmdebstrap --quiet --variant=minbase trixie "$cache/base.tar"
  container=$(buildah from scratch)
  buildah add "$container" "$cache/base.tar" /
  buildah commit "$container" localhost/base
  buildah copy "$container" "$(command -v micromamba)" /usr/bin/
  buildah copy "$container" /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
  buildah commit --rm "$container" localhost/micromamba
  rm "$cache/base.tar"
fi
file=examples/kvstore/deploy/container/Containerfile
buildah build --isolation chroot --pull-never --build-arg BASE=localhost/base --build-arg MICROMAMBA=localhost/micromamba \
  --file "$file" --ignorefile "$file.dockerignore" --tag localhost/kvstore --output "type=tar,dest=$image/rootfs.tar" .
mkdir "$image/rootfs"
tar --extract --numeric-owner --file "$image/rootfs.tar" --directory "$image/rootfs"
buildah inspect --type image localhost/kvstore >"$image/image.json"
buildah rmi --prune
