#!/usr/bin/env bash
# Collects the files of the image: the programs, the libraries that they load, and their licences. The Containerfile runs it.
# usage: make_root.sh DIRECTORY [DIRECTORY-OF-THE-PROGRAMS [FURTHER-PROGRAM...]]
set -euo pipefail
root=${1:?usage: make_root.sh DIRECTORY}

install --directory "$root"/{bin,etc,var/lib/dpkg/status.d}
install --directory --mode=1777 "$root/tmp"
install --directory --owner=65532 --group=65532 "$root/var/lib/kvstore" # A new named volume inherits the owner.
echo 'kvstore:x:65532:65532::/var/lib/kvstore:/bin/sh' >"$root/etc/passwd"
echo 'kvstore:x:65532:' >"$root/etc/group"

programs=(kvstore raftkit-ctl raftkit-inspect "${@:3}")
install --strip "${programs[@]/#/${2:-build/release/bin}/}" /usr/bin/etcdctl /bin/busybox "$root/bin"
mapfile -t libraries < <(ldd "$root"/bin/* | grep -oP '\s\K/\S+' | sort --unique)
cp --parents --dereference --recursive "${libraries[@]}" /etc/os-release /usr/share/common-licenses "$root"
ldconfig -r "$root" "${libraries[@]%/*}" # A compiler that is not Debian's has its libstdc++ elsewhere, and in no package.
for applet in $(busybox --list); do
  [ -e "$root/bin/$applet" ] || ln --symbolic busybox "$root/bin/$applet"
done

install -D --mode=644 LICENSE "$root/usr/share/doc/kvstore/copyright"
packages=$({ dpkg-query --search "${libraries[@]/#/*}" || true; } | grep -v ^diversion | cut -d: -f1 | sort --unique)
for package in $packages etcd-client busybox; do
  install -D --mode=644 {,"$root"}"/usr/share/doc/$package/copyright"
  dpkg-query --status "$package" >"$root/var/lib/dpkg/status.d/$package" # Vulnerability scanners read these.
done
