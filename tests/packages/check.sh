#!/usr/bin/env bash
# Builds the Debian packages as the manual says, and checks what they hold and what they depend on.
# usage: check.sh SCRATCH-DIRECTORY
set -euo pipefail
rm -rf "$1" && mkdir -p "$1"
scratch=$(realpath "$1")
root=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
packages=$root/build/debian/packages

rm -rf "$packages"
cd "$root"
# The search path stands for that of a compiler from conda-forge.
LDFLAGS=-Wl,-rpath,/nowhere CMAKE_BUILD_PARALLEL_LEVEL=$(nproc) cmake --workflow --preset debian
library=("$packages"/libraftkit-dev_*.deb)
server=("$packages"/kvstore_*.deb)
tools=("$packages"/raftkit-tools_*.deb)

# compare WHAT: standard input is what is wanted.
compare() {
  diff --label "$1, wanted" --label "$1, found" --unified - "$scratch/found" || exit 1
}
files_of() { dpkg-deb --fsys-tarfile "$1" | tar --list | grep -v '/$' | LC_ALL=C sort; }

files_of "${server[0]}" >"$scratch/found"
compare "files of the server" <<'END'
./etc/default/kvstore
./usr/bin/kvstore
./usr/bin/raftkit-ctl
./usr/bin/raftkit-inspect
./usr/lib/systemd/system/kvstore.service
./usr/share/bash-completion/completions/kvstore
./usr/share/bash-completion/completions/raftkit-ctl
./usr/share/doc/kvstore/copyright
./usr/share/doc/kvstore/kvstore.yaml
./usr/share/kvstore/alerts.yml
./usr/share/kvstore/grafana.json
./usr/share/man/man1/kvstore.1.gz
./usr/share/man/man1/raftkit-ctl.1.gz
./usr/share/man/man1/raftkit-inspect.1.gz
END
dpkg-deb --info "${server[0]}" conffiles >"$scratch/found"
compare "files that an operator edits" <<</etc/default/kvstore

files_of "${tools[0]}" >"$scratch/found"
printf './usr/%s\n' bin/raftkit-{ctl,inspect} share/{bash-completion/completions/raftkit-ctl,doc/raftkit-tools/copyright} \
  share/man/man1/raftkit-{ctl,inspect}.1.gz | compare "files of the tools"
if dpkg-deb --field "${tools[0]}" Depends | grep -e -dev; then
  echo "the tools need a development package"
  exit 1
fi

files_of "${library[0]}" | sed -n '/api.\(index\|classraftkit_1_1Node\).html/p' >"$scratch/found"
printf './usr/share/doc/libraftkit-dev/api/%s.html\n' classraftkit_1_1Node index | compare "pages of the API reference, which needs doxygen"

# Headers and manual as in the sources, and an archive for each layer.
files_of "${library[0]}" | grep -v '/cmake/\|/api/' >"$scratch/found"
{
  find include/raftkit -type f -printf './usr/%p\n'
  grep -rhoP --include=CMakeLists.txt '^raftkit_layer\(\K\w+' src | sed 's|.*|./usr/lib/libraftkit_&.a|'
  printf './usr/lib/pkgconfig/%s.pc\n' raftkit raftkit-core raftkit-node raftkit-rocksdb raftkit-testing
  printf '%s\n' ./usr/bin/raftkit-inspect ./usr/share/man/man1/raftkit-inspect.1.gz
  printf './usr/%s\n' bin/raftkit-ctl share/man/man1/raftkit-ctl.1.gz share/bash-completion/completions/raftkit-ctl
  printf './usr/share/doc/libraftkit-dev/%s\n' copyright README.md CHANGELOG.md include/raftkit
  find docs examples/*/ -type f ! -path 'examples/kvstore/*' -printf './usr/share/doc/libraftkit-dev/%p\n'
} | LC_ALL=C sort | compare "files of the library"

# A program that links the library needs what the library was built with: Boost in just that release.
dpkg-deb --field "${library[0]}" Depends | sed 's/, /\n/g' >"$scratch/depends"
grep -oE '^[a-z0-9.+-]+-dev' "$scratch/depends" | sort --unique >"$scratch/found"
{
  # shellcheck disable=SC1091,SC2154 # what is sourced has the list
  (. "$root/src/cmake/debian_packages.sh" && printf '%s\n' "${build_packages[@]}") | grep -P -- '^(lib(?!c6)|prometheus).*-dev$'
  dpkg-query --search /usr/include/boost/version.hpp | cut -d: -f1
} | sort | compare "packages that the library needs"
# One for each library that the programs load.
dpkg-deb --field "${server[0]}" Depends | tr ',' '\n' | sed 's/^ *//; s/ .*//' | sort >"$scratch/named"
mkdir "$scratch/files"
dpkg-deb --extract "${server[0]}" "$scratch/files"
objdump --private-headers "$scratch"/files/usr/bin/* | awk '$1 == "NEEDED" { print $2 }' | sort --unique |
  while read -r name; do
    package=$(dpkg-query --search "*/lib/*-linux-*/$name" | cut -d: -f1 | head -n 1)
    dpkg-query --show --showformat='${Package}, ${Provides}' "$package" | tr ',' '\n' | sed 's/^ *//; s/ .*//' |
      grep --quiet --line-regexp --file="$scratch/named" || {
      echo "the server does not depend on $package, which has $name"
      exit 1
    }
  done
if objdump --private-headers "$scratch"/files/usr/bin/* | grep -E 'RPATH|RUNPATH|NEEDED.*(libstdc|libgcc)'; then
  echo "the programs need something of the machine that has built them"
  exit 1
fi
# The archives are without debug information, which is most of them.
if objdump --section-headers "$packages"/_CPack_Packages/*/DEB/*/raftkit_library/usr/lib/libraftkit_core.a | grep debug_info; then
  echo "the archives have debug information"
  exit 1
fi
for manual in "$scratch"/files/usr/share/man/man1/*.gz; do
  if command -v groff >/dev/null && zcat "$manual" | groff -man -Tascii -ww -z 2>&1 | grep .; then exit 1; fi
done

# unpack_beside NAME VERSION PACKAGE: dpkg unpacks PACKAGE where a stand-in for an older package has the tools.
unpack_beside() {
  local old=$scratch/$1_$2
  local dpkg=(dpkg "--root=$old/root" --log=/dev/null --force-depends --force-script-chrootless --force-not-root)
  (umask 022 && mkdir -p "$old"/package/{DEBIAN,usr/bin} "$old"/root/var/lib/dpkg/{info,updates})
  printf '%s\n' "Package: $1" "Version: $2" "Architecture: all" "Maintainer: none" "Description: stand-in" >"$old/package/DEBIAN/control"
  touch "$old"/package/usr/bin/raftkit-{ctl,inspect}
  dpkg-deb --build "$old/package" "$old.deb"
  PATH=$PATH:/usr/sbin:/sbin "${dpkg[@]}" --unpack "$old.deb" "$3"
  [ -s "$old/root/usr/bin/raftkit-ctl" ]
}
unpack_beside raftkit-tools 0.8.0 "${server[0]}"
unpack_beside kvstore 0.8.0 "${library[0]}"
rm -r "$scratch"
echo "the packages are complete"
