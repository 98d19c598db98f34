#!/bin/sh
# Cross-compiles the three programs for ARM64 into build/arm64/out/bin, with warnings as errors.
#
#   deploy/release/cross_build.sh
#
# Debian's ARM64 libraries are unpacked into build/arm64/root when their list changes. Needs the packages mmdebstrap and
# g++-aarch64-linux-gnu, and a mirror of Debian.
set -eu
cd "$(dirname "$0")/../.."
work=$(pwd)/build/arm64
root=$work/root
# shellcheck source=/dev/null
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")

wanted=$(deploy/packages.sh libraries)
if [ "$(cat "$root/libraries.txt" 2>/dev/null)" != "$wanted" ]; then
    libraries=$wanted
    set -- "deb http://deb.debian.org/debian $suite main"
    if [ "$suite" = bookworm ]; then
        set -- "$@" "deb http://deb.debian.org/debian bookworm-backports main"
        libraries=$(echo "$libraries" | sed 's,libraft-dev,&/bookworm-backports libraft0/bookworm-backports,')
    fi
    rm -rf "$root" "$root.new"
    mkdir -p "$work"
    mmdebstrap --quiet --variant=extract --architectures=arm64 --include="libc6-dev libstdc++6 $libraries" \
        "$suite" "$root.new" "$@"
    # Absolute links would lead to this machine's own libraries.
    find "$root.new" -type l -lname '/*' | while read -r link; do
        ln -sfnr "$root.new$(readlink "$link")" "$link"
    done
    echo "$wanted" >"$root.new/libraries.txt"
    mv "$root.new" "$root"
fi

export CFLAGS=-g0 # the programs are released without debug information
PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/aarch64-linux-gnu/pkgconfig:$root/usr/share/pkgconfig \
    cmake -G Ninja -B "$work/out" -DMILLRACE_WERROR=ON -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
    -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc -DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DCMAKE_SYSROOT="$root" \
    -DCMAKE_FIND_ROOT_PATH_MODE_PROGRAM=NEVER >/dev/null
ninja -C "$work/out" -j "$(nproc)" millrace millrace-controller millrace-node
