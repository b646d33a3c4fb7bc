#!/usr/bin/env bash
# Installs GCC 16 and CMake 4.4 from conda-forge, set up to build against the system's libraries. It needs micromamba.
# Afterwards, put DIRECTORY/bin first on the PATH. You can move the directory.
#
# usage: src/cmake/install_toolchain.sh DIRECTORY
# shellcheck disable=SC1091 # it is checked by itself
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/debian_packages.sh"

[[ $# -eq 1 && $1 != -* ]] || fail "usage: src/cmake/install_toolchain.sh DIRECTORY"
has micromamba || fail "micromamba is not on the PATH; get it from https://mamba.readthedocs.io"
directory=$(realpath --canonicalize-missing "$1")
machine=$(uname --machine)
platform=linux-${machine#x86_}

# Each has an environment of its own. The compiler would otherwise link the OpenSSL and zlib that CMake brings.
create() {
  [ -e "$directory/$1/bin/$2" ] ||
    micromamba create --quiet --yes --prefix "$directory/$1" --override-channels --channel conda-forge "$3"
}
create gcc "$machine-conda-linux-gnu-g++" "gxx_impl_$platform=16"
create cmake cmake cmake=4.4

# The compiler makes each program search its directory for libraries, also on other hosts. One with its own runtime need not.
sed --in-place 's/%{!static:\(-rpath [^}]*\)}/%{!static:%{!static-libgcc:\1}}/' "$directory"/gcc/lib/gcc/*/*/specs

# conda-forge's compiler would use a C library of its own, and does not know Debian's directories for each architecture.
mkdir -p "$directory/bin"
for name in c++ g++ cc gcc; do
  cat >"$directory/bin/$name" <<END
#!/bin/sh
exec "\$(dirname "\$(realpath "\$0")")/../gcc/bin/$machine-conda-linux-gnu-$name" --sysroot=/ \\
  -B/usr/lib/$machine-linux-gnu -idirafter /usr/include/$machine-linux-gnu "\$@"
END
  chmod +x "$directory/bin/$name"
done
ln --symbolic --force ../cmake/bin/{cmake,cpack,ctest} "$directory/bin"
echo "GCC 16 and CMake 4.4 are installed; now run: export PATH=$directory/bin:\$PATH"
